import { deepStrictEqual, rejects } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { open } from "./cluster.js";

const COMMITTED = false;
const UNCOMMITTED = true;
// The producer is fenced, or the coordinator has aborted the transaction. This client's request versions use
// the same error for both.
const FENCED = { type: "INVALID_PRODUCER_EPOCH" };

export async function init(cluster) {
  await cluster.producer("init");
  // The same id again, as after a restart.
  await cluster.producer("init");
}

export async function commit(cluster) {
  const first = await cluster.topic("commit-a");
  const second = await cluster.topic("commit-b");
  const producer = await cluster.producer("commit");
  await (await open(producer, [first, "1"], [second, "2"])).commit();
  await (await open(producer, [first, "3"], [second, "4"])).commit();
  await cluster.reads(first, COMMITTED, "1", "3");
  await cluster.reads(second, COMMITTED, "2", "4");
}

export async function abort(cluster) {
  const first = await cluster.topic("abort-a");
  const second = await cluster.topic("abort-b");
  const producer = await cluster.producer("abort");
  await (await open(producer, [first, "aborted"], [second, "aborted"])).abort();
  await (await open(producer, [first, "after"], [second, "after"])).commit();
  for (const topic of [first, second]) {
    await cluster.reads(topic, COMMITTED, "after");
    await cluster.reads(topic, UNCOMMITTED, "aborted", "after");
  }
}

export async function fence(cluster) {
  const topic = await cluster.topic("fence");
  const zombie = await open(await cluster.producer("fence"), [topic, "zombie"]);
  const successor = await cluster.producer("fence");
  const messages = [{ value: "zombie again" }];
  await rejects(zombie.send({ topic, messages }), FENCED);
  await rejects(zombie.commit(), FENCED);
  await (await open(successor, [topic, "successor"])).commit();
  await cluster.reads(topic, COMMITTED, "successor");
}

export async function timeout(cluster) {
  const topic = await cluster.topic("timeout");
  const idle = await open(await cluster.producer("timeout", 1_000), [topic, "late"]);
  const plain = await cluster.plainProducer();
  await plain.send({ topic, messages: [{ value: "behind it" }] });
  await cluster.reads(topic, COMMITTED, "behind it");
  await rejects(idle.commit(), FENCED);
}

export async function recover(cluster) {
  const topic = await cluster.topic("recover");
  const producer = await cluster.producer("recover");
  const first = await producer.transaction();
  try {
    await first.send({ topic, messages: [{ value: "first" }] });
    await first.commit();
  } catch {
    await first.abort();
  }
  await (await open(producer, [topic, "second"])).commit();
}

export async function isolation(cluster) {
  const topic = await cluster.topic("isolation");
  const producer = await cluster.producer("isolation");
  const plain = await cluster.plainProducer();
  const committed = await cluster.reader(topic, COMMITTED);
  await (await open(producer, [topic, "before"])).commit();
  const transaction = await open(producer, [topic, "open"]);
  await plain.send({ topic, messages: [{ value: "behind it" }] });
  await cluster.reads(topic, UNCOMMITTED, "before", "open", "behind it");
  deepStrictEqual(await committed.take(1), ["before"]);
  await sleep(500);
  deepStrictEqual(committed.values, []);
  await readFile(process.env.TEST_PAUSE ?? "/dev/null");
  await transaction.commit();
  deepStrictEqual(await committed.take(2), ["open", "behind it"]);
}

export async function partitions(cluster) {
  const topic = await cluster.topic("partitions", 10);
  const producer = await cluster.producer("partitions");
  const records = (value) => Array.from({ length: 10 }, (_, it) => [topic, `${value} ${it}`, it]);
  await (await open(producer, ...records("aborted"))).abort();
  await (await open(producer, ...records("committed"))).commit();
  const reader = await cluster.reader(topic, COMMITTED);
  const expected = records("committed").map(([, value]) => value);
  deepStrictEqual((await reader.take(10)).sort(), expected);
}
