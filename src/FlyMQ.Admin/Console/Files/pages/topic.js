import { button } from '../components/controls.js';
import { confirmDanger } from '../components/dialog.js';
import { muted, pageHead, tabs } from '../components/layout.js';
import { toast } from '../components/notice.js';
import { openProduce } from '../dialogs/produce.js';
import { openPurge } from '../dialogs/purge.js';
import { get, path, send } from '../lib/api.js';
import { h, update } from '../lib/dom.js';
import { amount, bytes, plural } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may } from '../lib/me.js';
import { go, reload } from '../lib/router.js';
import { configurationTab } from './topic/configuration.js';
import { groupsTab } from './topic/groups.js';
import { partitionsTab } from './topic/partitions.js';
import { recordsTab } from './topic/records.js';
import { trafficTab } from './topic/traffic.js';
import { isTiered, topicMarks, topicStatus } from './topics.js';

const TABS = [
  { name: 'records', label: 'Records', needs: 'Read', content: recordsTab },
  { name: 'partitions', label: 'Partitions', needs: 'Describe', content: partitionsTab },
  { name: 'traffic', label: 'Traffic', needs: 'Describe', content: trafficTab },
  { name: 'groups', label: 'Groups', needs: 'Describe', content: groupsTab },
  { name: 'configuration', label: 'Configuration', needs: 'DescribeConfigs', content: configurationTab },
];

export default async function topicPage(page) {
  const [, name, tabName] = page.parts;
  const topic = await get(path`topics/${name}`, null, page.signal);
  const offered = TABS.filter((tab) => may(topic, tab.needs));
  const tab = offered.find((one) => one.name === tabName) ?? offered[0];
  const [state, summary] = [h('span.row'), h('span')];

  function show(now) {
    const rate = now.records_per_second;
    const parts = [
      plural(now.partitions, 'partition'),
      plural(now.replication_factor, 'replica'),
      plural(now.records, 'record'),
      isTiered(now) ? `${bytes(now.bytes)} local · ${bytes(now.remote_bytes)} remote` : bytes(now.bytes),
      rate > 0 && `${amount(rate)} records/s`,
    ];
    update(state, topicStatus(now), topicMarks(now));
    update(summary, muted(parts.filter(Boolean).join(' · ')));
  }

  let known = topic;
  live(page, async (signal) => {
    const now = known ?? (await get(path`topics/${name}`, null, signal));
    known = null;
    show(now);
  });
  return [
    pageHead(name, {
      parent: ['Topics', ['topics']],
      beside: state,
      text: summary,
      actions: !topic.internal && actions(topic),
    }),
    tabs(
      offered.map((one) => [one.label, ['topics', name, one.name]]),
      tab.label,
    ),
    tab.content(page, topic),
  ];
}

const actions = (topic) => [
  may(topic, 'Delete') && [
    typeof topic.held_records === 'number' && button('Allow retention', () => confirmRetention(topic.name)),
    button('Purge', () => openPurge(topic.name), { symbol: 'broom' }),
    button('Delete', () => confirmDelete(topic.name, isTiered(topic)), { symbol: 'trash-can' }),
  ],
  may(topic, 'Write') && !topic.mirror && button('Produce', () => openProduce(topic), { symbol: 'paper-plane', kind: 'primary' }),
];

async function confirmRetention(name) {
  const allow = (query) => send('DELETE', path`topics/${name}/retention-hold`, { query });
  confirmDanger({
    title: `Let retention take records of ${name}?`,
    text: (await allow({ dry_run: true })).summary,
    name,
    submit: 'Allow retention',
    async action() {
      toast((await allow()).summary);
      reload();
    },
  });
}

async function confirmDelete(name, isInBucket) {
  const preview = isInBucket && (await send('DELETE', path`topics/${name}`, { query: { dry_run: true } }));
  confirmDanger({
    title: `Delete ${name}?`,
    text: preview
      ? `${preview.summary} The offsets that groups have in it are deleted too.`
      : 'This deletes the topic with all its records, and the offsets that groups have in it. It cannot be undone.',
    name,
    submit: 'Delete topic',
    async action() {
      await send('DELETE', path`topics/${name}`);
      toast(`Deleted the topic ${name}`);
      go(['topics']);
    },
  });
}
