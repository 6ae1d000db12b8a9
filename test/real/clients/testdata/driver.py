"""Runs the orders of driver_test.go with the Python client: one JSON object per line, all concurrently."""

import functools
import json
import sys
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from datetime import datetime, timezone
from typing import Any

from kgs_client import Client, FailedError, KgsError, Pool, UnknownOutcomeError


def verdict(error):
    if isinstance(error, FailedError):
        return {"outcome": "failed", "code": error.code, "message": str(error), "exclusion": error.excluded}
    if isinstance(error, UnknownOutcomeError):
        known = {"idempotency_key": error.idempotency_key, **lines(error.results or [])}
        return {"outcome": "unknown", "code": error.code, "message": str(error), **known}
    return {"outcome": "crashed", "message": "".join(traceback.format_exception(error))}


def lines(results):
    def line(r):
        return verdict(r) if isinstance(r, KgsError) else {"outcome": "ok", "key": r.key, "url": r.url, "title": r.title}

    return {"lines": [line(r) for r in results]}


def use_pool(kgs, order):
    pool = Pool(kgs, keyspace=order.get("keyspace"), min_size=8, max_size=32)
    with ThreadPoolExecutor(4) as threads:
        takes = [threads.submit(pool.take) for _ in range(order["count"])]
    keys = [take.result() for take in takes if not take.exception()]
    try:
        for take in takes:
            take.result()
        return {"keys": keys, "returned": pool.close()}
    except KgsError as error:
        return {**verdict(error), "keys": keys}


pools: dict[str, Pool] = {}


def named_pool(kgs: Client, order: dict[str, Any]) -> Pool:
    return pools.setdefault(order["pool"], Pool(kgs, min_size=order.get("min"), max_size=order.get("max")))


def run(kgs, order):
    once = {"idempotency_key": order.get("idempotency_key")}
    match order["op"]:
        case "take":
            return vars(kgs.take(order["count"], keyspace=order.get("keyspace"), **once))
        case "return":
            return {"returned": kgs.return_keys(order["receipt"], order["keys"], **once)}
        case "pool":
            return use_pool(kgs, order)
        case "pool take":
            pool = named_pool(kgs, order)
            return {"keys": [pool.take() for _ in range(order["count"])]}
        case "pool close":
            return {"returned": named_pool(kgs, order).close()}
        case "exclude":
            options = {name: order[name] for name in ("keyspace", "revoke_issued", "dry_run")}
            return {"exclusion": kgs.exclude(iter(order["keys"]), **options)}
        case "inspect":
            return {"key_state": kgs.inspect(order["key"], keyspace=order["keyspace"])}
        case "keyspace":
            return {"keyspaces": [kgs.keyspace(order["keyspace"])]}
        case "keyspaces":
            return {"keyspaces": kgs.keyspaces()}
        case "all keyspaces":
            return {"keyspaces": kgs.keyspaces(all=True)}
        case "create":
            return lines([kgs.create_link(**order["links"][0], **once)])
        case "batch":
            return lines(kgs.create_links(order["links"], **once))
        case "get":
            return lines([kgs.get_link(order["key"])])
        case "update":
            return lines([kgs.update_link(order["key"], title=order["title"], if_version=order["version"], **once)])
        case "delete":
            kgs.delete_link(order["key"], if_version=order["version"], **once)
            return {}
        case "list":
            return lines(kgs.links(tag=order["tag"], limit=2))
    return use_codes(kgs, order, "vouchers")


def use_codes(kgs, order, keyspace):
    code, reference, label = order["key"], order["reference"], order["label"]
    match order["op"]:
        case "issue":
            terms = {name: order.get(name) for name in ("label", "uses", "ttl", "expires_at", "not_before")}
            return vars(kgs.take(order["count"], keyspace=keyspace, **terms))
        case "verify":
            got = kgs.verify(code, keyspace=keyspace)
            expires = bool(got.expires_at) and got.expires_at > datetime.now(timezone.utc)
            known = {name: getattr(got, name) for name in ("state", "take", "label", "uses_left", "not_before")}
            return {**known, "expires": expires, "references": [r.reference for r in got.redemptions]}
        case "redeem":
            got = kgs.redeem(code, reference, keyspace=keyspace, idempotency_key=order.get("idempotency_key"))
            return {"uses_left": got.uses_left, "replayed": got.replayed}
        case "undo":
            got = kgs.undo(code, reference, keyspace=keyspace)
            return {"undone": got.undone, "uses_left": got.uses_left, "replayed": got.replayed}
        case "revoke code":
            return {"replayed": kgs.revoke_code(code, keyspace=keyspace).replayed}
        case "revoke":
            return vars(kgs.revoke(take=order["take"], keyspace=keyspace))
        case "revoke take":
            return {"revoked": kgs.revoke_take(order["take"], keyspace=keyspace)}
        case "redemptions":
            listed = kgs.redemptions(keyspace=keyspace, label=label, limit=2)
            return {"references": [r.reference for r in listed if not r.undone_at]}
        case "counts":
            (take,) = kgs.takes(keyspace=keyspace, label=label)
            return {"take": take.id, "issued": sum(c.codes.issued for c in kgs.labels(keyspace=keyspace) if c.label == label)}
    return {}


@functools.cache
def connect(addrs, token, timeout_ms, max_calls):
    limit = {"max_calls": max_calls} if max_calls else {}
    return Client(addrs, token=token, timeout=timeout_ms / 1000, domain="", **limit)  # as in Link.domain


def plain(value: object) -> object:
    return value.isoformat().replace("+00:00", "Z") if isinstance(value, datetime) else asdict(value)


def serve(kgs, order):
    try:
        result = run(kgs, order)
    except Exception as error:
        result = verdict(error)
    with output:
        print(json.dumps({"id": order["id"], "outcome": "ok", **result}, default=plain), flush=True)


output = threading.Lock()
for order in map(json.loads, sys.stdin):
    kgs = connect(tuple(order["addrs"]), order["token"], order["timeout_ms"], order.get("max_calls"))
    # Python 3.10 scans all threads that are not daemons whenever it starts another one.
    threading.Thread(target=serve, args=(kgs, order), daemon=True).start()
