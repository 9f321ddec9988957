// Runs group members of KafkaJS. The arguments and the output are those of LiveClients.java, after the path of the library.
const [library, bootstrap, , ...clients] = process.argv.slice(1);
const { Kafka, logLevel } = require(library);

const report = (name, subject, text) => console.log(`> ${name} ${subject} ${text}`);

function reportRecord(name, topic, value) {
  if (/^-?[0-9]+$/.test(value.toString())) report(name, topic, value);
  else report(name, "other", "0x" + value.toString("hex"));
}

async function consume(name, topics, consumer) {
  consumer.on(consumer.events.CRASH, ({ payload }) => report(name, payload.restart ? "failed" : "error", payload.error));
  await consumer.connect();
  await consumer.subscribe({ topics });
  await consumer.run({ eachMessage: async ({ topic, message }) => reportRecord(name, topic, message.value ?? Buffer.alloc(0)) });
}

const consumers = clients.map((client) => {
  const [name, , topics, ...pairs] = client.split(" ");
  const configs = Object.fromEntries(pairs.map((pair) => pair.split("=")));
  const kafka = new Kafka({ brokers: bootstrap.split(","), clientId: configs["client.id"], logLevel: logLevel.WARN });
  const consumer = kafka.consumer({ groupId: configs["group.id"] });
  consume(name, topics.split(","), consumer).catch((error) => report(name, "error", error));
  return consumer;
});

process.on("SIGTERM", async () => {
  await Promise.all(consumers.map((consumer) => consumer.disconnect()));
  process.exit();
});
