// Runs the steps, or the named ones, on a broker: node main.js HOST:PORT [STEP...] prints a line a step.
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "./cluster.js";
import { remote } from "./remote.js";
import { abort, commit, fence, init, isolation, partitions, recover, timeout } from "./steps.js";
import { transform } from "./transform.js";

const STEP_MS = 60_000;
const STEPS = { init, commit, abort, fence, timeout, transform, isolation, partitions, recover };
// The steps that kafkajs does not support.
const CANNOT = { "kip-848": "it has the classic group protocol only" };

async function outcome(name, cluster) {
  if (name in CANNOT) return `cannot ${name}: ${CANNOT[name]}`;
  const late = sleep(STEP_MS).then(() => {
    throw new Error(`not done in ${STEP_MS} ms`);
  });
  try {
    await Promise.race([STEPS[name](cluster), late]);
    return `ok ${name}`;
  } catch (problem) {
    return `failed ${name}: ${String(problem).replaceAll(/\s+/g, " ")}`;
  }
}

const [bootstrap, ...named] = process.argv.slice(2);
if (named[0] === "remote") {
  const cluster = new Cluster(bootstrap);
  cluster.own = (name) => name;
  const producer = await cluster.producer(named[1]);
  await remote(
    () => producer.transaction(),
    (transaction, topic, partition, value) => transaction.send({ topic, messages: [{ partition, value }] }),
  );
}
for (const name of named.length > 0 ? named : Object.keys({ ...STEPS, ...CANNOT })) {
  const cluster = new Cluster(bootstrap);
  console.log(await outcome(name, cluster));
  await Promise.race([cluster.close(), sleep(2_000)]);
}
// A step that hangs would keep the process alive.
process.exit();
