"""Calls the API at the given URL with the client that openapi-python-client has generated."""

import sys
from uuid import uuid4

from shop import AuthenticatedClient
from shop.api.account import account_deposit, account_withdraw, get_account_balance
from shop.api.echo import get_echo_join, get_echo_tags
from shop.api.review import review_result, review_signals_approval, review_start
from shop.models import AccountDepositBody, AccountWithdrawBody, ApprovalInput, ReviewInput


def main(url: str) -> None:
    client = AuthenticatedClient(url, token="ada", raise_on_unexpected_status=True)
    for _ in range(2):
        body = AccountDepositBody(amount=5)
        assert account_deposit.sync("a/b", client=client, body=body, idempotency_key="1") == "5"
    assert get_account_balance.sync("a/b", client=client) == "5"

    refused = account_withdraw.sync("a/b", client=client, body=AccountWithdrawBody(amount=str(2**64 - 1)))
    assert refused.status == 422 and int(refused.error.short.missing) == 2**64 - 6, refused
    assert get_echo_join.sync(uuid4(), client=client, text="a b", times=2) == "a b None 2 None"
    assert get_echo_join.sync(uuid4(), client=client, text="a", list_=[-1, 2]) == "a None 1 Some([-1, 2])"
    for tags in [], ["a,b"], ["[1]", "c"]:
        assert get_echo_tags.sync(uuid4(), client=client, tags=tags) == tags

    assert review_start.sync("1", client=client, body=ReviewInput(pages=3)) is True
    review_signals_approval.sync("1", client=client, body=ApprovalInput(is_granted=True))
    assert review_result.sync("1", client=client) == "3"


main(sys.argv[1])
