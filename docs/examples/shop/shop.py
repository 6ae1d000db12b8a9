"""Issues vouchers, and lets workers race to redeem each. Usage: shop.py [VOUCHERS [WORKERS]]

The key space vouchers is restricted, so KGS_TOKEN is a token that is limited to it.
"""

import os
import secrets
import sys
from concurrent.futures import ThreadPoolExecutor

from kgs_client import Client, FailedError, KgsError

count = int(sys.argv[1]) if len(sys.argv) > 1 else 10_000
workers = int(sys.argv[2]) if len(sys.argv) > 2 else 20
kgs = Client(os.environ["KGS_ADDR"].split(","), token=os.environ.get("KGS_TOKEN"))


def checkout(code: str, order: str, retries: int = 10) -> bool:
    """Report whether the order gets the discount."""
    try:
        kgs.redeem(code, order, keyspace="vouchers")
        return True
    except KgsError as error:
        refused = isinstance(error, FailedError) and 400 <= error.status < 500
        if refused and error.code.startswith("code_"):
            return False  # mistyped, not issued, revoked, expired, not valid yet, or another order was first
        if refused or retries == 0:
            raise
    # The order may have the voucher already. A retry with the same reference is safe.
    return checkout(code, order, retries - 1)


def work(codes: list[str]) -> None:
    for code in codes:
        order = f"order-{secrets.token_hex(8)}"
        if checkout(code, order):
            os.write(1, f"{code} {order}\n".encode())  # print would mix the lines of threads


vouchers = kgs.take(count, keyspace="vouchers", label="python-shop", ttl="30d")
if vouchers.warning:
    print(vouchers.warning, file=sys.stderr)
with ThreadPoolExecutor(workers) as threads:
    list(threads.map(work, [vouchers.keys] * workers))
