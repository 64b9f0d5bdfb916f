// Logs in, produces one record and prints its offset: login.js BROKER TOPIC MECHANISM USER PASSWORD [CA_FILE [CERTIFICATE_FILE KEY_FILE]]. MECHANISM "none" is for a listener without SASL. With OAUTHBEARER the password is a token.
'use strict';

const fs = require('node:fs');
const { Kafka, logLevel } = require('kafkajs');

const [broker, topic, mechanism, username, password, ca, cert, key] = process.argv.slice(2);
const read = (file) => file && fs.readFileSync(file, 'utf8');
const sasl = mechanism === 'OAUTHBEARER'
  ? { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: password }) }
  : { mechanism: mechanism.toLowerCase(), username, password };
const kafka = new Kafka({
  clientId: 'kafkajs',
  brokers: [broker],
  logLevel: logLevel.NOTHING,
  retry: { retries: 3 },
  ssl: ca ? { ca: [read(ca)], cert: read(cert), key: read(key) } : undefined,
  sasl: mechanism === 'none' ? undefined : sasl,
});

async function main() {
  const producer = kafka.producer();
  await producer.connect();
  const [sent] = await producer.send({ topic, messages: [{ value: 'from kafkajs' }] });
  console.log(sent.baseOffset);
  await producer.disconnect();
}

main().catch((error) => {
  console.error(`${error.name}: ${error.message}`);
  process.exit(1);
});
