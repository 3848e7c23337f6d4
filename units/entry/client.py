# SPDX-License-Identifier: Apache-2.0
"""Makes one registration or order with certbot's library (python3-acme 2.1 or later), as the user nobody. account.py runs it: the task comes as JSON on
standard input, and the outcome goes to standard output. The proxies answer the challenge by themselves."""

import datetime
import json
import os
import pwd
import re
import sys
import time
from typing import Any, Optional

from acme import challenges, errors, messages
from acme.client import ClientNetwork, ClientV2
from josepy.jwa import ES256
from josepy.jwk import JWK

from common import BINDING
from refusal import ORDER_TIMEOUT_S, REQUEST_TIMEOUT_S, Cause, Refusal, read_retry_after

NONCE_RETRIES = 4
RESPONSE_MAX_BYTES = 1 << 20
READY_POLLS_MAX = 30


def read_body(response: Any, **_: Any) -> None:
    """requests has no limit of its own, and no public way to hand it a body that has been read."""
    body = bytearray()
    for piece in response.iter_content(4096):
        body += piece
        if len(body) > RESPONSE_MAX_BYTES:
            response.close()
            raise Refusal(f"the authority's response has more than {RESPONSE_MAX_BYTES} bytes; check the variable ACME")
    response._content = bytes(body)


class Network(ClientNetwork):
    """Notes the status and Retry-After of the last response: the library's errors lack both, and it polls each second."""

    def __init__(self, key: JWK) -> None:
        super().__init__(key, alg=ES256, user_agent="fleet-entry", timeout=REQUEST_TIMEOUT_S)
        self.deadline = datetime.datetime.now() + datetime.timedelta(seconds=ORDER_TIMEOUT_S)
        self.status, self.retry_after_s, self.has_created = 0, 0.0, False
        self.session.hooks["response"] += [self.note, read_body]

    def note(self, response: Any, **_: Any) -> None:
        self.status, self.retry_after_s = response.status_code, read_retry_after(response.headers.get("Retry-After", ""))
        self.has_created |= self.status == 201

    def post(self, *arguments: Any, **options: Any) -> Any:
        # A last look comes at the deadline in any case, since giving up leads to a whole new order.
        if arguments[1] is None:  # it only reads
            time.sleep(max(0, min(self.retry_after_s, (self.deadline - datetime.datetime.now()).total_seconds())))
        # An order may become ready later than its authorizations become valid, and so may each new order.
        for _ in range(READY_POLLS_MAX):
            try:
                return self.post_with_nonce(*arguments, **options)
            except messages.Error as problem:
                if problem.code != "orderNotReady":
                    raise
                if datetime.datetime.now() + datetime.timedelta(seconds=self.retry_after_s) > self.deadline:
                    raise
            time.sleep(max(1, self.retry_after_s))
        return self.post_with_nonce(*arguments, **options)

    def post_with_nonce(self, *arguments: Any, **options: Any) -> Any:
        """The library gives up at the second refused nonce, which would waste the order."""
        for _ in range(NONCE_RETRIES):
            try:
                return super().post(*arguments, **options)
            except messages.Error as problem:
                if problem.code != "badNonce":
                    raise
        return super().post(*arguments, **options)


def account_at(url: str) -> messages.RegistrationResource:
    return messages.RegistrationResource(uri=url, body=messages.Registration())


def connect(network: Network, server: str) -> ClientV2:
    if server.startswith("https:"):
        del network.session.adapters["http://"]
    directory = ClientV2.get_directory(server, network)
    if not hasattr(directory, "newOrder"):
        raise Refusal(f"{server} is no ACME directory; correct the variable ACME")
    return ClientV2(directory, network)


def bind(client: ClientV2, binding: Optional[str]) -> Optional[dict[str, Any]]:
    if binding is None:
        if client.external_account_required():
            raise Refusal(f"the authority needs an external account binding; store KEYID:KEY as the secret {BINDING}", Cause.NO_ACCOUNT)
        return None
    found = re.fullmatch(r"([^\s:]+):([A-Za-z0-9_+/-]+)=*", binding.strip())
    if not found or len(found[2]) % 4 == 1:
        raise Refusal(f"the secret {BINDING} must be KEYID:KEY, with the key in base64 as the authority gave it")
    return messages.ExternalAccountBinding.from_data(client.net.key.public_key(), found[1], found[2], client.directory)


def register(client: ClientV2, contact: str, binding: Optional[str]) -> str:
    """Update the account's contact, or create it. Return its URL."""
    try:
        return client.update_registration(account_at(""), messages.Registration.from_data(email=contact)).uri
    except messages.Error as problem:
        if problem.code != "accountDoesNotExist":
            raise
    new = messages.NewRegistration.from_data(email=contact, terms_of_service_agreed=True, external_account_binding=bind(client, binding))
    return client.new_account(new).uri


def order(client: ClientV2, request: bytes, deadline: datetime.datetime) -> str:
    """Return the chain for a certificate request."""
    created = client.new_order(request)
    for authorization in created.authorizations:
        if authorization.body.status != messages.STATUS_PENDING:
            continue
        challenge = next((one for one in authorization.body.challenges if isinstance(one.chall, challenges.HTTP01)), None)
        if challenge is None:
            raise Refusal("the authority offers no HTTP challenge for this name")
        if challenge.status != messages.STATUS_PROCESSING:
            client.answer_challenge(challenge, challenge.response(client.net.key))
    validated = client.poll_authorizations(created, deadline)
    if any(one.body.status == messages.STATUS_INVALID for one in validated.authorizations):
        raise Refusal("the authority cannot validate the name, and gives no reason", Cause.VALIDATION)
    return client.finalize_order(validated, deadline).fullchain_pem


def explain(error: Exception, status: int, server: str) -> tuple[str, Cause]:
    """`status` is that of the last response, or 0."""
    cause = Cause.BUSY if status == 503 else Cause.OTHER
    if isinstance(error, Refusal):
        return str(error), error.cause
    if isinstance(error, errors.ValidationError):
        problem = next(one.error for failed in error.failed_authzrs for one in failed.body.challenges if one.error is not None)
        return problem.detail or str(problem), Cause.VALIDATION
    if isinstance(error, errors.TimeoutError):
        return f"the authority has not finished the order within {ORDER_TIMEOUT_S} s", cause
    if isinstance(error, errors.IssuanceError):
        error = error.error
    if isinstance(error, messages.Error) and (error.detail or error.code):
        return error.detail or str(error), Cause.NO_ACCOUNT if error.code == "accountDoesNotExist" else cause
    if type(error) is errors.Error and status == 200:  # such as an order that is invalid without a reason
        return str(error), cause
    if status >= 400:
        return f"the authority answers with HTTP status {status}", cause
    if status == 0:
        return f"{server} cannot be reached ({error})", cause
    return f"{server} does not answer as an ACME server ({type(error).__name__}: {error})", cause


def perform(task: dict[str, Any]) -> dict[str, Any]:
    network = Network(JWK.load(task["key"].encode()))
    try:
        client = connect(network, task["server"])
        if "request" not in task:
            return {"url": register(client, task["contact"], task["binding"])}
        network.account = account_at(task["url"]) if task["url"] else client.query_registration(account_at(""))
        return {"url": network.account.uri, "chain": order(client, task["request"].encode(), network.deadline)}
    except Exception as error:  # the library lets those of its parsers and of its HTTP client through
        why, cause = explain(error, network.status, task["server"])
        return {"why": why, "cause": cause.name, "retry_after_s": network.retry_after_s, "has_order": network.has_created}


def drop_privileges() -> None:
    """Since no exec follows, other processes of that user cannot read this one's memory."""
    nobody = pwd.getpwnam("nobody")
    os.setgroups([])
    os.setgid(nobody.pw_gid)
    os.setuid(nobody.pw_uid)


if __name__ == "__main__":
    drop_privileges()
    json.dump(perform(json.load(sys.stdin)), sys.stdout)
