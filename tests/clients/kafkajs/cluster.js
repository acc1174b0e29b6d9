// What the steps share: topics, ids and groups that no other run has, and reading.
import { deepStrictEqual } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import kafkajs from "kafkajs";

const { Kafka, logLevel, Partitioners } = kafkajs;

// SASL_SSL, if the environment asks for it (see ../README.md).
function security() {
  const {
    TEST_SASL_MECHANISM: mechanism,
    TEST_SASL_USERNAME: username,
    TEST_SASL_PASSWORD: password,
  } = process.env;
  if (!mechanism) return {};
  return { ssl: { ca: readFileSync(process.env.TEST_SSL_CA) }, sasl: { mechanism, username, password } };
}

export class Cluster {
  prefix = randomBytes(4).toString("hex");
  closing = [];

  constructor(bootstrap) {
    // Each coordinator lookup tries one random broker, even a dead one, so the default five retries can all fail.
    const retry = { retries: 25, maxRetryTime: 400 };
    this.kafka = new Kafka({ brokers: bootstrap.split(","), logLevel: logLevel.ERROR, retry, ...security() });
  }

  own(name) {
    return `${this.prefix}-${name}`;
  }

  // Disconnects what the step has connected.
  async close() {
    const closing = this.closing.splice(0).reverse();
    await Promise.allSettled(closing.map((client) => client.disconnect()));
  }

  async connected(client) {
    this.closing.push(client);
    await client.connect();
    return client;
  }

  // Creates a topic and returns its full name.
  async topic(name, numPartitions = 1) {
    const admin = await this.connected(this.kafka.admin());
    const topics = [{ topic: this.own(name), numPartitions }];
    // A KRaft broker learns of the topic after the controller responds. `waitForLeaders` does not retry the
    // UNKNOWN_TOPIC_OR_PARTITION that it may get in between.
    await admin.createTopics({ topics, waitForLeaders: false });
    while (!(await admin.listTopics()).includes(this.own(name))) await sleep(10);
    return this.own(name);
  }

  plainProducer() {
    const createPartitioner = Partitioners.DefaultPartitioner;
    return this.connected(this.kafka.producer({ createPartitioner }));
  }

  async producer(id, transactionTimeout = 30_000) {
    const settings = {
      transactionalId: this.own(id),
      transactionTimeout,
      maxInFlightRequests: 1,
      idempotent: true,
      createPartitioner: Partitioners.DefaultPartitioner,
    };
    const producer = await this.connected(this.kafka.producer(settings));
    // kafkajs sends InitProducerId at the first transaction.
    await (await producer.transaction()).abort();
    return producer;
  }

  // Every consumer of kafkajs is in a group; a reader is alone in its own.
  async reader(topic, readUncommitted) {
    const groupId = this.own(`reader-${randomBytes(4).toString("hex")}`);
    // After a fail-over the consumer rejoins under a new member ID, and waits for its old session to expire.
    const settings = { groupId, readUncommitted, maxWaitTimeInMs: 100, sessionTimeout: 10_000 };
    const consumer = await this.connected(this.kafka.consumer(settings));
    await consumer.subscribe({ topics: [topic], fromBeginning: true });
    const reader = new Reader();
    await consumer.run({
      eachMessage: async ({ partition, message }) => reader.receive(partition, message),
    });
    return reader;
  }

  async reads(topic, readUncommitted, ...expected) {
    const reader = await this.reader(topic, readUncommitted);
    deepStrictEqual(await reader.take(expected.length), expected);
  }
}

class Reader {
  values = [];
  #lastOffsets = new Map();

  // A consumer that rejoins its group resumes at its committed offset, so it may deliver a record again.
  // A duplicate in the log has another offset, and is kept.
  receive(partition, { offset, value }) {
    if (Number(offset) <= (this.#lastOffsets.get(partition) ?? -1)) return;
    this.#lastOffsets.set(partition, Number(offset));
    this.values.push(value.toString());
  }

  // The next values. A record that should be hidden displaces an expected one.
  async take(count) {
    while (this.values.length < count) await sleep(10);
    return this.values.splice(0, count);
  }
}

// A transaction of records, each a topic and a value, not yet ended.
export async function open(producer, ...records) {
  for (;;) {
    const transaction = await producer.transaction();
    try {
      for (const [topic, value, partition = 0] of records) {
        await transaction.send({ topic, messages: [{ value, partition }] });
      }
      return transaction;
    } catch (problem) {
      // kafkajs leaves it to the application to wait until the last transaction is over.
      if (problem.type !== "CONCURRENT_TRANSACTIONS") throw problem;
      await transaction.abort();
      await sleep(20);
    }
  }
}
