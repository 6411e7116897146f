"""Calls a durable grain with Python's standard library: `TOKEN=... python3 client.py URL ACCOUNT CENTS`.

For a typed client, run openapi-python-client on the API's `openapi.json`.
"""

import json
import os
import sys
import time
import uuid
from http.client import HTTPException
from typing import Any
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen

ATTEMPTS = 5
TRANSIENT = {429, 502, 503, 504}
# Longer than the server's 8 seconds, so that its error arrives.
TIMEOUT_SECONDS = 10


def call(api: str, token: str, kind: str, key: str, handler: str, arguments: dict[str, Any]) -> Any:
    """Returns the reply. The body of an `HTTPError` is the problem, with a handler's `Err` in `error`."""
    url = "/".join([api, kind, quote(key, safe=""), handler])
    headers = {
        "Authorization": f"Bearer {token}",
        "Content-Type": "application/json",
        # All attempts share the key, so the handler runs once.
        "Idempotency-Key": str(uuid.uuid4()),
    }
    request = Request(url, json.dumps(arguments).encode(), headers)
    for attempt in range(1, ATTEMPTS + 1):
        try:
            with urlopen(request, timeout=TIMEOUT_SECONDS) as response:
                return None if response.status == 204 else json.load(response)
        except (OSError, HTTPException) as error:
            is_final = isinstance(error, HTTPError) and error.code not in TRANSIENT
            if is_final or attempt == ATTEMPTS:
                raise
        time.sleep(attempt)


def main(api: str, account: str, cents: str) -> None:
    balance = call(api, os.environ["TOKEN"], "Account", account, "deposit", {"cents": int(cents)})
    # A 64-bit integer arrives as a string.
    print(int(balance))


if __name__ == "__main__":
    main(*sys.argv[1:])
