"""Reads an OpenAPI document on stdin, and writes a typed Python client to stdout.

Both need only the standard library of Python 3.9. docs/reference/clients.md shows their use.
"""

import json
import keyword
import re
import sys

PLAIN = {"string": "str", "integer": "int", "number": "float", "boolean": "bool", "null": "None"}

HEAD = '''"""Generated from the OpenAPI document of {title} {version}. Do not edit."""

import json
from typing import Any, Literal, TypedDict, Union
from urllib.error import HTTPError
from urllib.parse import quote, urlencode
from urllib.request import Request, urlopen

# None is a value of its own: it is sent as null.
UNSET: Any = object()
'''

CLIENT = '''

class ApiError(Exception):
    def __init__(self, status, error):
        super().__init__(error["message"])
        self.status, self.code, self.retriable = status, error["code"], error["retriable"]


def _given(params):
    return {name: value for name, value in params.items() if value is not UNSET}


def _texts(params):
    return {name: value if isinstance(value, str) else json.dumps(value) for name, value in _given(params).items()}


class Client:
    """Calls one node. `context` is an ssl.SSLContext, and `timeout` is in seconds."""

    def __init__(self, url, token=None, context=None, timeout=65):
        self._url, self._context, self._timeout = url.rstrip("/"), context, timeout
        self._headers = {"Content-Type": "application/json"}
        if token:
            self._headers["Authorization"] = f"Bearer {token}"

    def _call(self, verb, template, path, query, body):
        target = template.format(**{name: quote(text, safe="") for name, text in _texts(path).items()})
        data = json.dumps(_given(body)).encode() if body else None
        request = Request(f"{self._url}{target}?{urlencode(_texts(query))}", data, self._headers, method=verb)
        try:
            with urlopen(request, context=self._context, timeout=self._timeout) as response:
                return json.load(response)
        except HTTPError as failure:
            if failure.headers.get_content_type() != "application/json":
                raise
            raise ApiError(failure.code, json.load(failure)["error"]) from None'''


def identifier(name):
    """`dryRun` becomes `dry_run`, `move.start` becomes `move_start`, and `from` becomes `from_`."""
    word = re.sub(r"\W|(?<=[a-z])(?=[A-Z])", "_", name).lower()
    return word + "_" if keyword.iskeyword(word) else word


def referenced(schema):
    return schema["$ref"].rsplit("/", 1)[-1]


def type_of(schema):
    kind = schema.get("type")
    choices = [{**schema, "type": one} for one in kind] if isinstance(kind, list) else schema.get("anyOf")
    if "$ref" in schema:
        return repr(referenced(schema))
    if choices:
        return f"Union[{', '.join(map(type_of, choices))}]"
    if "enum" in schema:
        return f"Literal{schema['enum']!r}"
    if kind == "array":
        return f"list[{type_of(schema.get('items') or {})}]"
    if kind == "object":
        return f"dict[str, {type_of(schema.get('additionalProperties') or {})}]"
    return PLAIN.get(kind, "Any")


def typed_dict(name, schema):
    properties = schema.get("properties", {})
    fields = "".join(f"    {key!r}: {type_of(field)},\n" for key, field in properties.items())
    return f"{name} = TypedDict({name!r}, {{\n{fields}}}, total={set(schema.get('required', [])) == set(properties)})"


def params_of(operation, schemas):
    yield from operation.get("parameters", [])
    if "requestBody" in operation:
        body = schemas[referenced(operation["requestBody"]["content"]["application/json"]["schema"])]
        for name, schema in body["properties"].items():
            yield {"name": name, "in": "body", "required": name in body["required"], "schema": schema}


def method(path, verb, operation, schemas):
    arguments, places = [], {"path": [], "query": [], "body": []}
    for param in params_of(operation, schemas):
        name = identifier(param["name"])
        arguments.append(f"{name}: {type_of(param['schema'])}" + ("" if param["required"] else " = UNSET"))
        places[param["in"]].append(f"{param['name']!r}: {name}")
    result = type_of(operation["responses"]["200"]["content"]["application/json"]["schema"])
    values = ", ".join("{" + ", ".join(pairs) + "}" for pairs in places.values())
    return f"""
    def {identifier(operation["operationId"])}(self, *, {", ".join(arguments)}) -> {result}:
        {operation["summary"]!r}
        return self._call({verb.upper()!r}, {path!r}, {values})"""


def main():
    document = json.load(sys.stdin)
    if "openapi" not in document:
        sys.exit(f"error: the input is not an OpenAPI document: {json.dumps(document)[:300]}")
    schemas = document["components"]["schemas"]
    print(HEAD.format(**document["info"]))
    for name, schema in schemas.items():
        print(typed_dict(name, schema))
    print(CLIENT)
    for path, operations in document["paths"].items():
        for verb, operation in operations.items():
            print(method(path, verb, operation, schemas))


if __name__ == "__main__":
    main()
