# A workload for the OpenMessaging Benchmark. bench/README.md explains how to run it.
name: 1 topic, 16 partitions, 1 KB records, 50,000 per second

topics: 1
partitionsPerTopic: 16
messageSize: 1024
payloadFile: payload/payload-1Kb.data
producersPerTopic: 1
producerRate: 50000
subscriptionsPerTopic: 1
consumerPerSubscription: 1
consumerBacklogSizeGB: 0
warmupDurationMinutes: 1
testDurationMinutes: 1
