import { configTable } from '../components/configs.js';
import { button, select } from '../components/controls.js';
import { diskUse, healthBadge, healthNotice, nodeBadge, nodeFacts } from '../components/health.js';
import { badge, card, empty, muted, pageHead, slot, stat, tabs } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { movesCard } from '../components/moves.js';
import { nodeActions, upgradeNotice } from '../components/node-actions.js';
import { table } from '../components/table.js';
import { openBalance } from '../dialogs/balance.js';
import { get, path } from '../lib/api.js';
import { h, update } from '../lib/dom.js';
import { count, dateTime, NONE, plural, seconds, visible } from '../lib/format.js';
import { live } from '../lib/live.js';
import { mayOnCluster, me } from '../lib/me.js';
import { go } from '../lib/router.js';
import { tieringTab } from './cluster/tiering.js';

const TABS = [
  { name: 'nodes', label: 'Nodes', needs: 'Describe', content: nodesTab },
  { name: 'clients', label: 'Clients', needs: 'DescribeConfigs', content: clientsTab },
  { name: 'transactions', label: 'Transactions', needs: 'Describe', content: transactionsTab },
  { name: 'tiering', label: 'Tiered storage', needs: 'Describe', content: tieringTab },
  { name: 'configuration', label: 'Configuration', needs: 'DescribeConfigs', content: configurationTab },
];

export default async function clusterPage(page) {
  const offered = TABS.filter((tab) => mayOnCluster(tab.needs));
  const tab = offered.find((one) => one.name === page.parts[1]) ?? offered[0];
  const actions = h('div.row');
  return [
    pageHead('Cluster', { actions }),
    tabs(
      offered.map((one) => [one.label, ['cluster', one.name]]),
      tab.label,
    ),
    await tab.content(page, actions),
  ];
}

function nodesTab(page, actions) {
  const [news, stats, nodes] = [h('div.problem'), slot('.stats'), h('div.tiles')];
  const [id, upgrade, moves] = [h('p.muted'), h('div.problem'), h('div', { hidden: true })];
  let totalBytes = 0;
  live(
    page,
    async (signal) => {
      const cluster = await get('cluster', null, signal);
      update(news, healthNotice(cluster));
      update(id, 'Cluster id ', h('code', cluster.cluster_id), ', metadata.version ', cluster.metadata_version);
      update(upgrade, upgradeNotice(cluster));
      update(
        actions,
        cluster.nodes.length > 1 &&
          mayOnCluster('Alter') &&
          button('Balance', () => openBalance(), { symbol: 'scale-balanced' }),
      );
      update(stats, figures(cluster));
      update(
        nodes,
        cluster.nodes.map((node) => nodeCard(node, cluster)),
      );
      if (cluster.nodes.length === 1 || cluster.controller === null) return;
      const progress = await get('cluster/moves', { limit: 5 }, signal);
      moves.hidden = progress.partitions === 0;
      totalBytes = moves.hidden ? 0 : Math.max(totalBytes, progress.bytes);
      update(moves, !moves.hidden && movesCard(progress, totalBytes));
    },
    2000,
  );
  return [news, upgrade, card(null, stats), moves, nodes, id];
}

function figures(cluster) {
  // Only a controller keeps the counts true.
  const trouble = (label, tone, meaning, counted, down, role) => {
    const isKnown = cluster.controller !== null;
    const figure = !isKnown ? 'Not known' : down > 0 ? `${count(counted)} to ${count(counted + down)}` : count(counted);
    const silent = down > 0 && `${count(down)} with a ${role} that does not answer`;
    return stat(
      label,
      h('span', { class: (!isKnown || counted + down > 0) && `toned ${tone}` }, figure),
      isKnown ? silent || meaning : [`last ${count(counted)}`, silent && `, and ${silent}`],
    );
  };
  const up = cluster.nodes.filter((node) => node.state === 'up').length;
  return [
    stat('Nodes up', [up, h('small', `of ${cluster.nodes.length}`)], healthBadge(cluster.status)),
    stat(
      'Controller',
      cluster.controller === null ? 'None' : `Node ${cluster.controller}`,
      'leads the metadata quorum',
    ),
    stat('Partitions', count(cluster.partitions), 'internal ones included'),
    trouble(
      'Under-replicated',
      'warn',
      'partitions that lack a replica',
      cluster.under_replicated_partitions,
      cluster.partitions_with_replica_down,
      'replica',
    ),
    trouble(
      'Offline',
      'bad',
      'partitions without a leader',
      cluster.offline_partitions,
      cluster.partitions_with_leader_down,
      'leader',
    ),
  ];
}

function nodeCard(node, cluster) {
  const role = node.id === cluster.controller && cluster.nodes.length > 1 && badge('info', 'Controller');
  return card(
    `Node ${node.id}`,
    [
      h(
        'div.padded',
        nodeFacts(node, [
          ['Address', node.address ?? NONE],
          ['Rack', node.rack],
          ['Votes', cluster.nodes.length > 1 && (node.quorum_role === 'observer' ? 'No' : 'Yes')],
          ['Version', node.version ?? NONE],
          ['Leads', `${count(node.leaders)} of its ${plural(node.replicas, 'partition')}`],
        ]),
      ),
      h('div.node', diskUse(node.disk)),
      cluster.nodes.length > 1 && h('div.node', nodeActions(node)),
    ],
    [role, node.cordoned && badge('warn', 'Cordoned'), nodeBadge(node)],
  );
}

function clientsTab(page) {
  const columns = [
    { title: 'Client', kind: 'grow', cell: (client) => visible(client.client_id ?? NONE) },
    { title: 'User', cell: (client) => visible(client.user) },
    { title: 'Address', cell: (client) => client.address },
    { title: 'Software', isOptional: true, cell: (client) => muted(visible(client.software)) },
    { title: 'Listener', isOptional: true, cell: (client) => muted(client.listener) },
    { title: 'Node', kind: 'number', cell: (client) => client.node },
  ];
  const list = pagedList(page, {
    address: 'clients',
    filters: { q: page.query.q },
    render: (clients) => table(columns, clients),
    whenEmpty: () =>
      empty('plug', 'No client is connected', 'Each connection of a producer, consumer or tool appears here.'),
  });
  return card(null, [h('div.toolbar', list.search('Filter clients')), list.content]);
}

function transactionsTab(page) {
  const columns = [
    { title: 'Transactional id', kind: 'grow', cell: (one) => visible(one.id) },
    { title: 'State', cell: (one) => badge(one.started_at ? 'info' : 'plain', one.state) },
    { title: 'Open since', cell: (one) => dateTime(one.started_at) },
    { title: 'Topics', isOptional: true, cell: (one) => one.topics.map(({ topic }) => topic).join(', ') || NONE },
    { title: 'Producer', kind: 'number', isOptional: true, cell: (one) => one.producer_id },
    { title: 'Timeout', kind: 'number', isOptional: true, cell: (one) => seconds(one.timeout_ms / 1000) },
  ];
  const list = pagedList(page, {
    address: 'transactions',
    filters: { q: page.query.q },
    render: (transactions) => table(columns, transactions),
    whenEmpty: () => empty('right-left', 'No transactions', 'Producers with a transactional.id appear here.'),
  });
  return card(null, [h('div.toolbar', list.search('Filter transactions')), list.content]);
}

async function configurationTab(page) {
  const { nodes } = await get('cluster', null, page.signal);
  const id = page.parts[2] ?? String(me.node_id);
  const list = pagedList(page, {
    address: path`nodes/${id}/configs`,
    filters: { q: page.query.q },
    render: (configs) => configTable(configs),
    whenEmpty: () => null,
    everyMs: Infinity,
  });
  const choice = select(
    'node',
    nodes.map((node) => [node.id, `Node ${node.id}`]),
    id,
    {
      'aria-label': 'Node',
      onchange: ({ target }) => go(['cluster', 'configuration', target.value], list.filters),
    },
  );
  return card(null, [h('div.toolbar', list.search('Filter keys'), nodes.length > 1 && choice), list.content]);
}
