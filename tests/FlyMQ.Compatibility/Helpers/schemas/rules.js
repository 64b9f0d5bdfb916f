// node rules.js FORMAT BROKER REGISTRY
// Registers a payment with a reference, and with a rule that masks its card. A producer that knows no rule registers the same text.
// Confluent's serializer then writes a payment with its schema's id in a header, and its deserializer reads what was stored.
const { create, createFileRegistry, fromBinary } = require('@bufbuild/protobuf');
const { FileDescriptorProtoSchema } = require('@bufbuild/protobuf/wkt');
const confluent = require('@confluentinc/schemaregistry');
const { Kafka, Partitioners, logLevel } = require('kafkajs');

const [format, broker, url] = process.argv.slice(2);
const topic = 'payments';
const subject = `${topic}-value`;
const payment = { card: '4111111111111111', payer: { name: 'Ada' } };
const tagged = { 'confluent:tags': ['PII'] };
const proto = 'syntax = "proto3"; package shop;';
const record = (name, fields) => JSON.stringify({ type: 'record', namespace: 'shop', name, fields });

const { kind, name, payer, schema } = {
  avro: {
    kind: 'Avro',
    name: 'shop.Payer',
    payer: record('Payer', [{ name: 'name', type: 'string' }]),
    schema: record('Payment', [
      { name: 'card', type: 'string', ...tagged },
      { name: 'payer', type: 'shop.Payer' },
    ]),
  },
  json: {
    kind: 'Json',
    name: 'payer.json',
    payer: JSON.stringify({ type: 'object', properties: { name: { type: 'string' } } }),
    schema: JSON.stringify({
      type: 'object',
      properties: { card: { type: 'string', ...tagged }, payer: { $ref: 'payer.json' } },
    }),
  },
  protobuf: {
    kind: 'Protobuf',
    name: 'payer.proto',
    payer: `${proto} message Payer { string name = 1; }`,
    // Confluent's registry knows the tag without its import.
    schema: `${proto} import "payer.proto";
      message Payment { string card = 1 [(confluent.field_meta).tags = "PII"]; Payer payer = 2; }`,
  },
}[format];

const newClient = () => new confluent.SchemaRegistryClient({ baseURLs: [url] });

/**
 * The descriptor that generated code would have.
 * @param {string} ofSubject
 * @param {string} path
 */
async function descriptorOf(ofSubject, path) {
  const latest = await newClient().getLatestSchemaMetadata(ofSubject, 'serialized');
  return { ...fromBinary(FileDescriptorProtoSchema, Buffer.from(latest.schema, 'base64')), name: path };
}

/** @returns {Promise<{ value: Buffer, headers: object }>} */
async function serialize() {
  const config = { useLatestVersion: true, schemaIdSerializer: confluent.HeaderSchemaIdSerializer };
  const serializer = new confluent[`${kind}Serializer`](newClient(), confluent.SerdeType.VALUE, config);
  let value = payment;
  if (format === 'protobuf') {
    const imported = await descriptorOf(name, name);
    const type = createFileRegistry(await descriptorOf(subject, 'payment.proto'), () => imported).getMessage(
      'shop.Payment',
    );
    serializer.registry.add(type);
    value = create(type, payment);
  }

  const headers = {};
  return { value: await serializer.serialize(topic, value, headers), headers };
}

async function main() {
  confluent.CelFieldExecutor.register();
  const schemaType = format.toUpperCase();
  const bare = { schemaType, schema, references: [{ name, subject: name, version: 1 }] };
  const mask = { name: 'mask', kind: 'TRANSFORM', mode: 'WRITE', type: 'CEL_FIELD', tags: ['PII'], expr: "'****'" };
  await newClient().register(name, { schemaType, schema: payer });
  await newClient().register(subject, { ...bare, ruleSet: { domainRules: [mask] } });
  await newClient().register(subject, bare);

  const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, connectionTimeout: 60_000 });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic, messages: [await serialize()] });
  await producer.disconnect();

  const consumer = kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  const { value, headers } = await new Promise((resolve, reject) =>
    consumer.run({ eachMessage: async ({ message }) => resolve(message) }).catch(reject),
  );
  await consumer.disconnect();
  const deserializer = new confluent[`${kind}Deserializer`](newClient(), confluent.SerdeType.VALUE, {});
  const read = await deserializer.deserialize(topic, value, headers);
  console.log(`${Object.keys(headers)} ${read.card} ${read.payer.name}`);
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
