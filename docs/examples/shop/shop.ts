// Issues vouchers, and lets workers race to redeem each. Usage: node shop.js [VOUCHERS [WORKERS]]
// The key space vouchers is restricted, so KGS_TOKEN is a token that is limited to it.
// Compile it with tsc as an ES module, in a project that has installed kgs-client.
import { randomUUID } from "node:crypto";
import { Client, FailedError } from "kgs-client";

const [count = 10_000, workers = 20] = process.argv.slice(2).map(Number);
const kgs = new Client(process.env.KGS_ADDR?.split(",") ?? [], { token: process.env.KGS_TOKEN });

/** Reports whether the order gets the discount. */
async function checkout(code: string, order: string, retries = 10): Promise<boolean> {
  try {
    await kgs.redeem(code, order, { keyspace: "vouchers" });
    return true;
  } catch (error) {
    if (error instanceof FailedError && error.status >= 400 && error.status < 500) {
      if (error.code.startsWith("code_")) return false; // mistyped, not issued, revoked, expired, not valid yet, or another order was first
      throw error;
    }
    if (retries === 0) throw error;
    // The order may have the voucher already. A retry with the same reference is safe.
    return checkout(code, order, retries - 1);
  }
}

async function work(codes: string[]): Promise<void> {
  for (const code of codes) {
    const order = `order-${randomUUID()}`;
    if (await checkout(code, order)) console.log(code, order);
  }
}

const vouchers = await kgs.take(count, { keyspace: "vouchers", label: "typescript-shop", ttl: "30d" });
if (vouchers.warning) console.error(vouchers.warning);
await Promise.all(Array.from({ length: workers }, () => work(vouchers.keys)));
