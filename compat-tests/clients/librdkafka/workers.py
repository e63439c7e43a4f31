"""Share consumers of librdkafka, with the commands of share-groups/workers.ts."""
import os
import sys

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer

consumers = {}


def open_consumer(name, group, mode, _limit, *topics):
    settings = {'bootstrap.servers': sys.argv[1], 'group.id': group, 'share.acknowledgement.mode': mode, 'fetch.wait.max.ms': 100}
    consumers[name] = ShareConsumer(settings)
    consumers[name].subscribe(list(topics))


def poll(name, ms):
    for message in consumers[name].poll(int(ms) / 1000):
        if message.error():
            raise KafkaException(message.error())
        yield f'{message.topic()}/{message.partition()}/{message.offset()}/{message.delivery_count()}/{message.value().decode()}'


def ack(name, kind, *places):
    for place in places:
        topic, partition, offset = place.split('/')
        consumers[name].acknowledge_offset(topic, int(partition), int(offset), AcknowledgeType[kind])


def commit(name):
    return [str(error.args[0].code()) for error in consumers[name].commit_sync().values() if error]


def close(name):
    consumers.pop(name).close()


commands = {'open': open_consumer, 'poll': poll, 'ack': ack, 'commit': commit, 'close': close}
for line in sys.stdin:
    command, *words = line.split()
    try:
        print('ok', ' '.join(commands[command](*words) or []), flush=True)
    except Exception as failure:
        print('error', repr(failure), flush=True)
os._exit(0)
