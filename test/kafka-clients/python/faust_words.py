"""Counts the words of the topic Input in a table, and writes each new count to Output."""

import os

import faust

app = faust.App(
    "Words",
    broker=[f"kafka://{address}" for address in os.environ["BROKERS"].split(",")],
    topic_partitions=3,
)
counts = app.Table("counts", default=int)
output = app.topic("Output", value_serializer="raw")


@app.agent(app.topic("Input", value_type=str, value_serializer="raw"))
async def count(words):
    async for word in words:
        counts[word] += 1
        await output.send(value=f"{word} {counts[word]}".encode())


if __name__ == "__main__":
    app.main()
