import { javaQueueScenario } from '../support/java.ts';

export default javaQueueScenario({
  title: '8 Java share consumers drain a backlog in one partition, records of 100 B, explicit acknowledgements',
  consumers: 8,
  backlogPerSecond: 250_000,
});
