// @platformatic/kafka, for the client trial only: node main.js HOST:PORT remote TRANSACTIONAL_ID
import { Producer, stringSerializers } from "@platformatic/kafka";
import { remote } from "../kafkajs/remote.js";

const [bootstrap, , transactionalId] = process.argv.slice(2);
const producer = new Producer({
  clientId: "trial",
  bootstrapBrokers: bootstrap.split(","),
  serializers: stringSerializers,
  idempotent: true,
  transactionalId,
});
// By default it claims producer ID 0, and is fenced if its transactional ID exists.
const begin = () => producer.beginTransaction({ producerId: -1n, producerEpoch: -1 });
await remote(begin, (transaction, topic, partition, value) =>
  transaction.send({ messages: [{ topic, partition, value }] }),
);
