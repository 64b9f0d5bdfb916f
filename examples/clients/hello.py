import sys

from kafka import KafkaConsumer, KafkaProducer

servers = sys.argv[1] if len(sys.argv) > 1 else "localhost:9092"

producer = KafkaProducer(bootstrap_servers=servers, acks="all", retries=5)
written = producer.send("hello-python", key=b"world", value=b"hello from python").get()
print(f"written at offset {written.offset}")
producer.close()

consumer = KafkaConsumer(
    "hello-python", bootstrap_servers=servers, group_id="python-readers", auto_offset_reset="earliest"
)
read = next(consumer)
print(f"{read.key.decode()}: {read.value.decode()}")
consumer.close()
