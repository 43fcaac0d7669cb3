"""paho-mqtt as a client of ../ledger.ts."""

import sys

from paho.mqtt import client as paho
from paho.mqtt.client import CallbackAPIVersion, MQTTv5
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

role, port, version, qos, name, client_id = sys.argv[1:]
must_subscribe = role == "subscribe"


class Client(paho.Client):
    """After two attempts to reconnect, paho 2.2 would repeat a PUBLISH in place of its PUBREL, and so send a copy."""

    def _messages_reconnect_reset_out(self):
        with self._out_message_mutex:
            for message in self._out_messages.values():
                if message.state == paho.mqtt_ms_resend_pubrel:
                    message.state = paho.mqtt_ms_wait_for_pubcomp
            super()._messages_reconnect_reset_out()


def on_connect(client, userdata, flags, reason, properties):
    print(reason if reason.is_failure else "connected")
    if must_subscribe and not reason.is_failure:
        client.subscribe(name, int(qos))


def on_subscribe(*_):
    global must_subscribe
    must_subscribe = False
    print("subscribed")


if version == "5":
    session = Properties(PacketTypes.CONNECT)
    session.SessionExpiryInterval = 3600
    client = Client(CallbackAPIVersion.VERSION2, client_id, protocol=MQTTv5)
    client.connect_async("127.0.0.1", int(port), clean_start=False, properties=session)
else:
    client = Client(CallbackAPIVersion.VERSION2, client_id, clean_session=False)
    client.connect_async("127.0.0.1", int(port))

client.on_connect = on_connect
client.on_subscribe = on_subscribe
client.on_publish = lambda client, userdata, mid, reason, properties: print(reason if reason.is_failure else "acked")
client.on_message = lambda client, userdata, message: print("read", message.payload.decode())
client.reconnect_delay_set(0.2, 0.2)
client.loop_start()

for line in sys.stdin:
    client.publish(name, line.strip(), int(qos))
