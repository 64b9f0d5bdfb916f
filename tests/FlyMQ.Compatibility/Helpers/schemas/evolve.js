// node evolve.js LIBRARY FORMAT BROKER REGISTRY ADMIN_API LOGIN
// Writes an order with each of three schemas, and reads what was stored with a new client. The third schema does not fit.
// The admin API encodes a further order, and decodes all. The topic checks each.
const { Kafka, Partitioners, logLevel } = require('kafkajs');

const [library, format, broker, url, api, login] = process.argv.slice(2);
const topic = 'orders';
const subject = `${topic}-value`;

/** @typedef {{ id: number | string, to: { city: string }, note?: string }} Order */
/** @typedef {{ write(step: number): Promise<Buffer>, read(bytes: Buffer): Promise<Order> }} Serializer */

/** @type {Order[]} */
const orders = [
  { id: 1, to: { city: 'Oslo' } },
  { id: 2, to: { city: 'Rome' }, note: 'gift' },
  { id: 'three', to: { city: 'Bern' } },
];

/**
 * The schema of an order, and that of its address, to which it refers.
 * @param {number} step
 * @returns {{ type: string, name: string, address: string, order: string }}
 */
function schemasOf(step) {
  const hasNote = step === 1;
  if (format === 'avro') {
    const fields = [
      { name: 'id', type: step === 2 ? 'string' : 'int' },
      { name: 'to', type: 'shop.Address' },
      ...(hasNote ? [{ name: 'note', type: 'string', default: '' }] : []),
    ];
    const record = (name, fields) => JSON.stringify({ type: 'record', namespace: 'shop', name, fields });
    const address = record('Address', [{ name: 'city', type: 'string' }]);
    return { type: 'AVRO', name: 'shop.Address', address, order: record('Order', fields) };
  }

  if (format === 'json') {
    const name = 'https://example.org/address.json';
    const properties = {
      id: { type: step === 2 ? 'string' : 'integer' },
      to: { $ref: name },
      ...(hasNote ? { note: { type: 'string' } } : {}),
    };
    const address = JSON.stringify({ $id: name, type: 'object', properties: { city: { type: 'string' } } });
    return {
      type: 'JSON',
      name,
      address,
      order: JSON.stringify({ type: 'object', properties, additionalProperties: false }),
    };
  }

  const head = 'syntax = "proto3"; package shop;';
  const fields = `${step === 2 ? 'string' : 'int32'} id = 1; Address to = 2; ${hasNote ? 'string note = 3;' : ''}`;
  return {
    type: 'PROTOBUF',
    name: 'shop/address.proto',
    address: `${head} message Address { string city = 1; }`,
    order: `${head} import "shop/address.proto"; message Order { ${fields} }`,
  };
}

/** @returns {Serializer} */
function ofKafkajs() {
  const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry');
  const registry = new SchemaRegistry({ host: url });
  return {
    async write(step) {
      const { type, name, address, order } = schemasOf(step);
      await registry.register({ type, schema: address }, { subject: name });
      const references = [{ name, subject: name, version: 1 }];
      const { id } = await registry.register({ type, schema: order, references }, { subject });
      return registry.encode(id, orders[step]);
    },
    read: (bytes) => new SchemaRegistry({ host: url }).decode(bytes),
  };
}

/**
 * The descriptors that generated code would have. The serializer sends them in base64, and registers the import itself.
 * @param {number} step
 */
function describedOrder(step) {
  const { create, createFileRegistry } = require('@bufbuild/protobuf');
  const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');
  const [int32, string, message] = [5, 9, 11];
  const field = (name, number, type, typeName) => ({ name, jsonName: name, number, label: 1, type, typeName });
  const file = (name, messageType, dependency) => ({
    name,
    package: 'shop',
    syntax: 'proto3',
    messageType,
    dependency,
  });
  const fields = [
    field('id', 1, step === 2 ? string : int32),
    field('to', 2, message, '.shop.Address'),
    ...(step === 1 ? [field('note', 3, string)] : []),
  ];
  const files = [
    file('shop/address.proto', [{ name: 'Address', field: [field('city', 1, string)] }]),
    file('shop/order.proto', [{ name: 'Order', field: fields }], ['shop/address.proto']),
  ];
  const type = createFileRegistry(create(FileDescriptorSetSchema, { file: files })).getMessage('shop.Order');
  return { type, value: create(type, orders[step]) };
}

/** @returns {Serializer} */
function ofConfluent() {
  const confluent = require('@confluentinc/schemaregistry');
  const kind = { avro: 'Avro', json: 'Json', protobuf: 'Protobuf' }[format];
  const newClient = () => new confluent.SchemaRegistryClient({ baseURLs: [url] });
  const newSerializer = (config) => new confluent[`${kind}Serializer`](newClient(), confluent.SerdeType.VALUE, config);
  return {
    async write(step) {
      if (format === 'protobuf') {
        const { type, value } = describedOrder(step);
        const serializer = newSerializer({ autoRegisterSchemas: true });
        serializer.registry.add(type);
        return serializer.serialize(topic, value);
      }

      const { type, name, address, order } = schemasOf(step);
      await newClient().register(name, { schemaType: type, schema: address });
      const references = [{ name, subject: name, version: 1 }];
      await newClient().register(subject, { schemaType: type, schema: order, references });
      return newSerializer({ useLatestVersion: true, validate: true }).serialize(topic, orders[step]);
    },
    read: (bytes) =>
      new confluent[`${kind}Deserializer`](newClient(), confluent.SerdeType.VALUE, {}).deserialize(topic, bytes),
  };
}

/**
 * @param {string} path
 * @param {object} [body]
 * @returns {Promise<any>}
 */
async function ask(path, body) {
  const headers = { Authorization: `Basic ${btoa(login)}`, 'Content-Type': 'application/json' };
  const response = await fetch(`${api}/${path}`, {
    method: body ? 'POST' : 'GET',
    headers,
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

async function main() {
  await ask('topics', { name: topic, partitions: 1, configs: { 'flymq.schema.validation.payload': 'true' } });
  const serializer = library === 'kafkajs' ? ofKafkajs() : ofConfluent();
  const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, connectionTimeout: 60_000 });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  for (const step of [0, 1]) {
    await producer.send({ topic, messages: [{ value: await serializer.write(step) }] });
  }

  await producer.disconnect();
  await serializer.write(2).catch((error) => console.log(`refused ${error.status}`));
  const value = JSON.stringify({ id: -4, to: { city: 'Köln' }, note: 'ours' });
  await ask(`topics/${topic}/records?value_subject=${subject}`, { records: [{ value }] });
  for (const record of (await ask(`topics/${topic}/records?decode=true`)).records) console.log(record.value_json);

  const consumer = kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  /** @type {Buffer[]} */
  const values = [];
  await new Promise((resolve, reject) =>
    consumer.run({ eachMessage: async ({ message }) => values.push(message.value) === 3 && resolve() }).catch(reject),
  );
  await consumer.disconnect();
  for (const value of values) {
    const order = await serializer.read(value);
    console.log(`read ${order.id} ${order.to.city} ${order.note || '-'}`);
  }
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
