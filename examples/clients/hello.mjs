import kafkajs from "kafkajs";

const { Kafka, Partitioners, logLevel } = kafkajs;
const kafka = new Kafka({ brokers: (process.argv[2] ?? "localhost:9092").split(","), logLevel: logLevel.WARN });
const topic = "hello-javascript";

const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
await producer.connect();
const [written] = await producer.send({ topic, messages: [{ key: "world", value: "hello from javascript" }] });
console.log(`written at offset ${written.baseOffset}`);
await producer.disconnect();

const consumer = kafka.consumer({ groupId: "javascript-readers", maxWaitTimeInMs: 500 });
await consumer.connect();
await consumer.subscribe({ topic, fromBeginning: true });
const { message } = await new Promise((resolve, reject) => consumer.run({ eachMessage: resolve }).catch(reject));
console.log(`${message.key}: ${message.value}`);
await consumer.disconnect();
