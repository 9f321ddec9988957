"""What the programs with live clients share. The arguments and the output are those of LiveClients.java."""

import os
import re
import signal
import sys
import threading

stopping = threading.Event()


def report(name, subject, text):
    os.write(1, f"> {name} {subject} {text}\n".encode())  # one write, so that the threads' lines do not mix


def report_record(name, topic, value):
    if re.fullmatch(rb"-?[0-9]+", value or b""):
        report(name, topic, value.decode())
    else:
        report(name, "other", "0x" + (value or b"").hex())


def run_clients(run):
    """Calls run(name, kind, topics, configs) in a thread for each client. SIGTERM sets stopping, and waits for the consumers."""

    def run_one(name, kind, topics, *pairs):
        try:
            run(name, kind, topics.split(","), {"bootstrap.servers": sys.argv[1]} | dict(pair.split("=") for pair in pairs))
        except Exception as e:
            report(name, "error", e.__cause__ or e)

    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    for words in map(str.split, sys.argv[3:]):
        threading.Thread(target=run_one, args=words, daemon=words[1] == "produce").start()
    while not stopping.is_set():
        signal.pause()
