"""Logs in, produces one record and prints its offset: login.py BROKER TOPIC MECHANISM USER PASSWORD [CA_FILE [CERTIFICATE_FILE KEY_FILE]]. MECHANISM "none" is for a listener without SASL.
With OAUTHBEARER the password is a token."""
import sys

from kafka import KafkaProducer

broker, topic, mechanism, user, password = sys.argv[1:6]
ca = sys.argv[6] if len(sys.argv) > 6 else None
options = {"security_protocol": ("PLAINTEXT" if mechanism == "none" else "SASL_PLAINTEXT") if ca is None else ("SSL" if mechanism == "none" else "SASL_SSL")}
if mechanism == "OAUTHBEARER":
    options.update(sasl_mechanism=mechanism, sasl_oauth_token_provider=type("Tokens", (), {"token": lambda self: password})())
elif mechanism != "none":
    options.update(sasl_mechanism=mechanism, sasl_plain_username=user, sasl_plain_password=password)
if ca is not None:
    options.update(ssl_cafile=ca)
if len(sys.argv) > 7:
    options.update(ssl_certfile=sys.argv[7], ssl_keyfile=sys.argv[8])
producer = KafkaProducer(bootstrap_servers=broker, **options)
print(producer.send(topic, b"from kafka-python").get(timeout=20).offset)
producer.close()
