"""Forks, signals, and errors that cross processes."""

import pickle

from fixtures import Case, db

import millrace


class Declined(millrace.PermanentError):
    def __init__(self, card, reason):
        super().__init__(f"{card}: {reason}")
        self.card = card


class ProcessTest(Case):
    def test_worker_made_before_a_fork_is_a_consumer_in_each_process(self):
        output = self.run_program("""
            import redis
            fork = multiprocessing.get_context("fork")
            both = fork.Barrier(2)
            def handle(job):
                if both.wait() == 0:
                    print(len(redis.Redis.from_url(url).xinfo_consumers(name, "workers")))
                both.wait()
                worker.stop()
            for n in range(2):
                millrace.Queue(name, url=url).add({"n": n})
            worker = millrace.Worker(name, handle, url=url)
            fork.Process(target=worker.run).start()
            worker.run()
        """)
        self.assertEqual(output, ["2"])

    def test_child_of_a_handler_obeys_sigterm(self):
        output = self.run_program("""
            def handle(job):
                child = multiprocessing.get_context("fork").Process(target=time.sleep, args=[30])
                child.start()
                child.terminate()
                child.join()
                print(child.exitcode)
                os.kill(os.getpid(), signal.SIGTERM)
            millrace.Queue(name, url=url).add({"n": 1})
            millrace.Worker(name, handle, url=url).run()
        """)
        self.assertEqual(output, ["-15"])

    def test_child_neither_uses_nor_closes_the_connections_of_its_parent(self):
        proxy = self.proxy()
        self.run_program(f"""
            url = "{proxy.url}?socket_timeout=600"
            plain, queue = millrace.Queue(name, url=url), millrace.AsyncQueue(name, url=url)
            def add():
                plain.add(dict(n=1))
                asyncio.run(queue.add(dict(n=2)))
            add()
            child = multiprocessing.get_context("fork").Process(target=add)
            child.start()
            child.join()
            add()
        """)
        self.assertEqual((db.xlen(self.name), len(proxy.clients)), (6, 4))

    def test_worker_runs_outside_the_main_thread(self):
        output = self.run_program("""
            import concurrent.futures
            millrace.Queue(name, url=url).add({"n": 1})
            worker = millrace.Worker(name, lambda job: worker.stop(), url=url, timeout=600)
            print(concurrent.futures.ThreadPoolExecutor().submit(worker.run).result())
        """)
        self.assertEqual(output, ["None"])

    def test_errors_of_handlers_survive_pickling(self):
        self.assert_picklable(Declined("visa", "expired"), millrace.RetryAfter(5), millrace.RetryAfter(1, "busy"))

    def test_errors_of_queues_survive_pickling(self):
        self.assert_picklable(millrace.JobFailedError("1-0", millrace.JobStatus()), millrace.AddManyError(7, "full"))

    def assert_picklable(self, *errors):
        for error in errors:
            copy = pickle.loads(pickle.dumps(error))
            self.assertEqual((type(copy), str(copy), vars(copy)), (type(error), str(error), vars(error)))
