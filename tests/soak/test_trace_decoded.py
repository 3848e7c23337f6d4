# SPDX-License-Identifier: Apache-2.0
"""The tests of traces once more, decoded by OpenTelemetry's own definitions.

micromamba create -p build/otel -c conda-forge python=3.11 opentelemetry-proto
PYTHONPATH=build/otel/lib/python3.11/site-packages tests/functional/run --tests tests/soak test_trace_decoded
"""

import base64

import test_trace


def text_of(identifier):
    """OTLP has IDs in hexadecimal, where protobuf's JSON has base64. Every hexadecimal digit is one of base64, so this undoes that."""
    return base64.b64encode(identifier).decode()


def texts(attributes):
    return {one.key: one.value.string_value for one in attributes}


def decode(body):
    from google.protobuf import json_format
    from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

    [resource] = json_format.Parse(body, ExportTraceServiceRequest()).resource_spans  # refuses unknown members and wrong types
    return texts(resource.resource.attributes), [
        test_trace.Span(text_of(one.trace_id), text_of(one.span_id), text_of(one.parent_span_id), one.name, one.start_time_unix_nano / 1e9,
                        one.end_time_unix_nano / 1e9, one.status.message, texts(one.attributes))
        for one in resource.scope_spans[0].spans]


class Decoded(test_trace.Traces):
    decode = staticmethod(decode)
