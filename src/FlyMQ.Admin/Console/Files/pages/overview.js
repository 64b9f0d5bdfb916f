import { timeChart } from '../components/chart.js';
import { button } from '../components/controls.js';
import { diskUse, healthBadge, healthNotice, missingNodesNotice, nodeBadge, nodeFacts } from '../components/health.js';
import { groupColumns } from '../components/lag.js';
import { card, command, empty, muted, pageHead, slot, stat } from '../components/layout.js';
import { series, spanChoice, sumSeries } from '../components/span.js';
import { table } from '../components/table.js';
import { openCreateTopic } from '../dialogs/create-topic.js';
import { get } from '../lib/api.js';
import { h, update } from '../lib/dom.js';
import { amount, bytes, count, milliseconds, NONE, plural } from '../lib/format.js';
import { live } from '../lib/live.js';
import { me } from '../lib/me.js';
import { href } from '../lib/router.js';

export default function overview(page) {
  const [health, news] = [h('span'), h('div.problem.stack')];
  const [stats, behind, nodes] = [slot('.stats'), slot(), slot()];
  const charts = {
    records: timeChart(page, { label: 'Records per second', format: amount }),
    bytes: timeChart(page, { label: 'Bytes per second', format: bytes, unit: 'bytes' }),
    produce: timeChart(page, { label: 'Produce latency', format: milliseconds }),
    fetch: timeChart(page, { label: 'Fetch latency', format: milliseconds }),
  };

  async function load(signal) {
    const [cluster, { history, missing_nodes: missing }, groups, topics] = await Promise.all([
      get('cluster', null, signal),
      get('overview', null, signal),
      get('groups', { sort: 'lag_seconds', limit: 5 }, signal),
      get('topics', { limit: 1 }, signal),
    ]);
    update(health, healthBadge(cluster.status));
    update(news, healthNotice(cluster), missingNodesNotice(missing), topics.total === 0 && welcome(cluster));
    update(stats, figures(cluster, topics.total, history.at(-1)));
    update(
      behind,
      groups.items.length ? table(groupColumns(groups.items, { isShort: true }), groups.items) : noGroups(),
    );
    update(
      nodes,
      cluster.nodes.map(nodeLine),
      cluster.nodes.length === 1 && h('div.node', nodeFacts(cluster.nodes[0])),
    );
    await draw(charts, history, span.ms());
  }

  const span = spanChoice(page, live(page, load));
  const chartCard = (title, chart) => card(title, chart.element, chart.legend);
  return [
    pageHead('Overview', { beside: health, actions: span.element }),
    news,
    card(null, stats),
    h('div.columns', chartCard('Records per second', charts.records), chartCard('Produce latency', charts.produce)),
    h(
      'div.columns.uneven',
      card('Groups furthest behind', behind, h('a', { href: href(['groups'], { sort: 'lag_seconds' }) }, 'All groups')),
      card('Nodes', nodes, h('a', { href: href(['cluster']) }, 'Details')),
    ),
    h('div.columns', chartCard('Bytes per second', charts.bytes), chartCard('Fetch latency', charts.fetch)),
  ];
}

function draw(charts, history, spanMs) {
  const traffic = (what) => [
    ...sumSeries('In', 'series-1', history, (point) => point[`${what}_in`]),
    ...sumSeries('Out', 'series-2', history, (point) => point[`${what}_out`]),
  ];
  const latency = (api) => [
    series('p50', 'series-2', history, (point) => point[api]?.p50_ms),
    series('p99', 'series-1', history, (point) => point[api]?.p99_ms),
    series('p99.9', 'series-3', history, (point) => point[api]?.p999_ms),
  ];
  return Promise.all([
    charts.records.show(traffic('records'), spanMs),
    charts.bytes.show(traffic('bytes'), spanMs),
    charts.produce.show(latency('produce'), spanMs),
    charts.fetch.show(latency('fetch'), spanMs),
  ]);
}

function figures(cluster, topics, now) {
  const bound = now?.incomplete ? '≥ ' : '';
  const rate = (label, way) =>
    now
      ? stat(
          label,
          [bound, amount(now[`records_${way}`]), h('small', 'records/s')],
          `${bound}${bytes(now[`bytes_${way}`])}/s`,
        )
      : stat(label, NONE, 'not measured yet');
  const latency = (label, percentiles) =>
    stat(
      label,
      milliseconds(percentiles?.p99_ms),
      percentiles ? `median ${milliseconds(percentiles.p50_ms)}` : now ? 'no requests' : 'not measured yet',
    );
  return [
    rate('Produced', 'in'),
    rate('Consumed', 'out'),
    latency('Produce p99', now?.produce),
    latency('Fetch p99', now?.fetch),
    stat('Topics', count(topics), `on ${plural(cluster.nodes.length, 'node')}`),
  ];
}

const nodeLine = (node) =>
  h(
    'div.node',
    h('div.row', h('b', `Node ${node.id}`), muted(node.address), h('span.push', nodeBadge(node))),
    diskUse(node.disk),
  );

const noGroups = () =>
  empty('diagram-project', 'No consumer groups yet', 'The groups with the oldest unread records appear here.');

const welcome = ({ nodes }) =>
  h(
    'section.card.welcome',
    h(
      'div',
      h('h2', 'Your broker is ready'),
      h('p.muted', `Create a topic, or point any Kafka client at ${nodes[0].address}.`),
    ),
    command('flymq-cli topics create greetings'),
    me.can_create_topics && button('Create topic', openCreateTopic, { symbol: 'plus', kind: 'primary' }),
  );
