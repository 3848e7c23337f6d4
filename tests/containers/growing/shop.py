# SPDX-License-Identifier: Apache-2.0
"""The application of tests/soak/compose-spread. A page has the version, the container's name and all rows. /?ROW has the worker add that row."""

import functools
import os
import socket

import flask
import psycopg2
import redis
import rq

app = flask.Flask(__name__)
queue = rq.Queue(connection=redis.Redis("redis"))


@functools.cache
def connect():
    return psycopg2.connect(host="db", user="shop", password=os.environ["DB_PASSWORD"])


def query(statement, *values):
    with connect() as db, db.cursor() as cursor:
        cursor.execute(statement, values)
        return [row for row, in cursor]


def add(row):
    query("INSERT INTO rows VALUES (%s) RETURNING name", row)


@app.get("/")
def page():
    queue.connection.incr("visits")
    for row in flask.request.args:
        queue.enqueue("shop.add", row)
    return " ".join([os.environ["VERSION"], socket.gethostname(), *query("SELECT name FROM rows")])
