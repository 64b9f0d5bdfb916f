import { pageHead, tabs } from '../components/layout.js';
import { mayOnCluster } from '../lib/me.js';
import { quotasTab } from './access/quotas.js';
import { rulesTab } from './access/rules.js';
import { usersTab } from './access/users.js';

const TABS = [
  { name: 'users', label: 'Users', needs: 'Describe', content: usersTab },
  { name: 'rules', label: 'Rules (ACLs)', needs: 'Describe', content: rulesTab },
  { name: 'quotas', label: 'Quotas', needs: 'DescribeConfigs', content: quotasTab },
];

export default function access(page) {
  const offered = TABS.filter((tab) => mayOnCluster(tab.needs));
  const tab = offered.find((one) => one.name === page.parts[1]) ?? offered[0];
  return [
    pageHead('Access'),
    tabs(
      offered.map((one) => [one.label, ['access', one.name]]),
      tab.label,
    ),
    tab.content(page),
  ];
}
