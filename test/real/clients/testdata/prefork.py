"""Uses a pool before and after forks, like a pre-forking server, and prints all keys that it hands out."""

import ctypes
import os
import sys
import threading

from kgs_client import Client, Pool

pool = Pool(Client(sys.argv[2:], token=sys.argv[1], timeout=120))


def work(count):
    os.write(1, "".join(pool.take() + "\n" for _ in range(count)).encode())


def spawn(fork):
    if pid := fork():
        return pid
    work(120)
    pool.close()
    os._exit(0)


work(1)
children = [spawn(os.fork)]
work(44)  # the last take starts a request, which is probably still running at the fork
children.append(spawn(os.fork))
work(75)
pool.close()

pool = Pool(Client(sys.argv[2:], token=sys.argv[1], timeout=120))
work(1)
for thread in threading.enumerate()[1:]:  # C code may only fork while there is one thread
    thread.join()
children.append(spawn(ctypes.PyDLL(None).fork))  # runs none of Python's hooks
work(119)
pool.close()
sys.exit(any(os.waitpid(pid, 0)[1] for pid in children))
