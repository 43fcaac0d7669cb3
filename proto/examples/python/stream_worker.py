"""Runs the records of the topic "greetings" as jobs, eight at a time, until the broker sends its first heartbeat. The argument is a gRPC target."""

import queue
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc
from quire.v1 import queue_pb2, queue_pb2_grpc

requests = queue.Queue()
requests.put(queue_pb2.StreamJobsRequest(open={"topic": "greetings", "group": "streamers"}, max_jobs=8))


def run(job):
    result = queue_pb2.JobResult(token=job.token)
    try:
        print(f"job {job.offset}, attempt {job.attempt}: {job.value.decode()}")
    except Exception as error:
        result.outcome, result.error = queue_pb2.OUTCOME_FAIL, str(error)
    requests.put(queue_pb2.StreamJobsRequest(results=[result]))


responses = queue_pb2_grpc.QueueServiceStub(grpc.insecure_channel(sys.argv[1])).StreamJobs(iter(requests.get, None))
next(responses)  # The stream is open.
with ThreadPoolExecutor(8) as pool:
    for response in responses:
        for job in response.jobs:
            pool.submit(run, job)
        if response.ByteSize() == 0:
            break  # A service would go on, and would open a new stream after UNAVAILABLE.
requests.put(queue_pb2.StreamJobsRequest(leave=True))
list(responses)
