// A producer that a test operates through standard input (see ../README.md).
import { createInterface } from "node:readline";

// `begin` returns a transaction, and `send` writes one record in it.
export async function remote(begin, send) {
  let transaction;
  const commands = {
    begin: async () => (transaction = await begin()),
    send: (topic, partition, value) => send(transaction, topic, Number(partition), value),
    commit: () => transaction.commit(),
    abort: () => transaction.abort(),
  };
  console.log("ok");
  for await (const line of createInterface({ input: process.stdin })) {
    const [command, ...words] = line.split(" ");
    try {
      await commands[command](...words);
      console.log("ok");
    } catch (problem) {
      console.log(`failed ${[problem, ...(problem.errors ?? [])].join(" ").replaceAll(/\s+/g, " ")}`);
    }
  }
  process.exit();
}
