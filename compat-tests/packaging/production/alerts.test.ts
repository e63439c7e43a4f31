/** Tests each alert with promtool: it fires for its cause, and not for the nearest harmless state. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { parse } from 'yaml';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { folder, run } from '../../harness/install.ts';
import { PROMTOOL } from './machines.ts';

interface Rule {
  alert: string;
  labels: { severity: string };
  annotations: { runbook_url: string };
}
type Case = [alerts: string[], series: Record<string, string | number>];

const RULES = folder('..', 'deploy', 'chart', 'alerts.yaml');
const CONTROLLER = 'kafka_controller_kafkacontroller';
const REPLICAS = 'kafka_server_replicamanager';
const DAY = 86_400;
/** A value that is 1 for 45 seconds, as during the restart of a node. There is one sample per 15 seconds. */
const BRIEFLY = '0x76 1 1 1 0';
const disk = (usable: number) => ({ samsa_disk_total_bytes: 100, samsa_disk_usable_bytes: usable });

/** The alerts that fire in minute 20, and the series that cause them. `METRIC@NODE` is a series of another node. */
const CASES: Case[] = [
  [[], { 'up@2': '1x76 0 0 0 1', [`${CONTROLLER}_fencedbrokercount`]: BRIEFLY }],
  [[], { [`${CONTROLLER}_activecontrollercount`]: '1x76 0 0 0 1', [`${CONTROLLER}_offlinepartitionscount`]: BRIEFLY }],
  [[], { [`${REPLICAS}_underreplicatedpartitions`]: '0x40 9x40', [`${REPLICAS}_underminisrpartitioncount`]: BRIEFLY }],
  [[], { samsa_disk_stalled: BRIEFLY }],
  [[], { ...disk(21), samsa_backup_age_seconds: DAY + 3600, samsa_limit_used: 79, samsa_limit_max: 100 }],
  [
    [],
    { samsa_certificate_expiration_timestamp_seconds: 15 * DAY, samsa_coordinator_longest_transaction_seconds: 900 },
  ],
  [[], { samsa_share_blocked_dead_letter_partitions: 0, nodejs_eventloop_lag_p99_seconds: 0.05 }],
  [[], { kafka_consumergroup_lag_seconds: '9000-15x80', samsa_consumergroup_in_use: 1 }],
  [[], { kafka_consumergroup_lag_seconds: '9000+15x80', samsa_consumergroup_in_use: 0 }],
  [[], { kafka_consumergroup_lag_seconds: '0+10x80', samsa_consumergroup_in_use: 1 }],
  [['ClusterDown'], { up: '1x73 0x9' }],
  // In Kubernetes, the targets disappear with the pods.
  [['ClusterDown'], { up: '1x73 stale' }],
  [['NodeDown'], { 'up@2': 0 }],
  [['NodeDown'], { [`${CONTROLLER}_fencedbrokercount`]: 1 }],
  [['NoController'], { [`${CONTROLLER}_activecontrollercount`]: 0 }],
  [['PartitionsOffline'], { [`${CONTROLLER}_offlinepartitionscount`]: 1 }],
  [['PartitionsOffline'], { [`${CONTROLLER}_offlinepartitionscount`]: 0, samsa_unavailable_partitions: 1 }],
  [['WritesRejected'], { [`${REPLICAS}_underminisrpartitioncount`]: 1 }],
  [['ReplicasBehind'], { [`${REPLICAS}_underreplicatedpartitions`]: 1 }],
  [['DiskFailed'], { kafka_log_logmanager_offlinelogdirectorycount: 1 }],
  [['DiskStalled'], { samsa_disk_stalled: 1 }],
  [['DiskFilling'], disk(19)],
  [['DiskFilling', 'DiskFull'], disk(9)],
  [['RecordsLost'], { samsa_log_partitions_with_lost_records: 1 }],
  [['RecordsLost'], { samsa_log_partitions_with_lost_records: 0, samsa_log_corrupt_segments: 1 }],
  [['RecordsLost'], { kafka_controller_controllerstats_uncleanleaderelections_total: '0x70 1x10' }],
  [['ClockJumped'], { samsa_clock_jump_seconds: 3600 }],
  [['Overloaded'], { nodejs_eventloop_lag_p99_seconds: 0.5 }],
  [['LimitNear'], { samsa_limit_used: 81, samsa_limit_max: 100 }],
  [['TransactionStuck'], { samsa_coordinator_longest_transaction_seconds: 1300 }],
  [['TransactionStuck'], { [`${REPLICAS}_partitionswithlatetransactionscount`]: 1 }],
  [['ConsumerBehind'], { kafka_consumergroup_lag_seconds: '900+5x80', samsa_consumergroup_in_use: 1 }],
  [['DeadLettersBlocked'], { samsa_share_blocked_dead_letter_partitions: 1 }],
  [['BackupOld'], { samsa_backup_age_seconds: 3 * DAY }],
  [['CertificateExpiring'], { samsa_certificate_expiration_timestamp_seconds: 13 * DAY }],
];

function testOf([alerts, series]: Case) {
  const input = Object.entries({ up: 1, ...series }).map(([key, values]) => {
    const [metric, node = 1] = key.split('@');
    return {
      series: `${metric}{job="samsa",instance="node${node}"}`,
      values: typeof values === 'number' ? `${values}x80` : values,
    };
  });
  const check = {
    expr: 'count by (alertname) (max_over_time(ALERTS{alertstate="firing"}[20m]))',
    eval_time: '20m',
    exp_samples: alerts.map((name) => ({ labels: `{alertname="Samsa${name}"}`, value: 1 })),
  };
  return { name: Object.keys(series).join(), interval: '15s', input_series: input, promql_expr_test: [check] };
}

test('alerts: each fires for its cause, and has a severity and a link to the docs', () => {
  const { rules }: { rules: Rule[] } = parse(readFileSync(RULES, 'utf8')).groups[0];
  for (const { alert, labels, annotations } of rules) {
    assert.ok(
      CASES.some(([alerts]) => alerts.includes(alert.replace('Samsa', ''))),
      `${alert} has no test`,
    );
    assert.match(labels.severity, /^(critical|warning)$/);
    const [page = '', anchor = '.*'] = annotations.runbook_url.replace(/.*docs\//, '').split('#');
    assert.match(
      readFileSync(folder('..', 'docs', page), 'utf8'),
      new RegExp(`^#+ ${anchor.replaceAll('-', ' ')}$`, 'im'),
    );
  }
  const home = temporaryDirectory('alerts');
  const tests = { rule_files: [RULES], evaluation_interval: '15s', tests: CASES.map(testOf) };
  writeFileSync(join(home, 'tests.json'), JSON.stringify(tests));
  run(PROMTOOL, ['test', 'rules', join(home, 'tests.json')]);
});
