"""Takes part in all runs that a partner agrees to.

The script's thread computes for one run at a time, in the order in which rounds ask. It never waits for a single run
or for a person, so runs cannot block each other.
"""

import contextlib
import queue
import threading
import time
from typing import NamedTuple

from coppice.agent import Agent, Tasks
from coppice.keeper import Keeper, forget
from coppice.log_memory import LogMemory, WentBackError
from coppice.noise import Budget, promise
from coppice.partner import Partner, listed_partners
from coppice.questions import Questions
from coppice.records import Arrays, Floats
from coppice.refused import Refused
from coppice.relay import FOREVER, WAIT, Log, RelayError
from coppice.rules import run_faults, trainer_faults
from coppice.run import Run
from coppice.sets import Keys, Sets
from coppice.trainer import Trainer
from coppice.work import distorting_weights

LEAST_PARTNERS = 3
LOOK_EVERY = 2  # seconds between looks at runs, partners and answers


class Result(NamedTuple):
    finished_at: int
    run: str
    trainer: Trainer
    parameters: Floats


class Waiting(NamedTuple):
    """A run that starts when the owner has agreed to its partners."""

    run: Run
    trainer: Trainer | None
    reported: str | None = None


class TakingPart:
    """One call of coppice.join."""

    def __init__(self, log: Log, partner: Partner, trainer: Trainer, wanted: str | None, open_runs: bool) -> None:
        self.log = log
        self.partner = partner
        self.trainer = trainer
        self.wanted = wanted
        self.open_runs = open_runs
        self.sets = Sets(partner.directory)
        self.budget = Budget(partner.directory)
        self.questions = Questions(partner.name, self.sets)
        self.runs = LogMemory(log, partner.directory)
        self.is_compared = False  # the log with what the partner remembers
        self.listed: Keys = {}
        self.invited: list[str] = []  # and not joined yet
        self.waiting: list[Waiting] = []
        self.agents: list[Agent] = []
        self.tasks: Tasks = queue.Queue()
        self.next_look = 0.0
        self.news = b""  # the relay's word for the state of log and partners; empty if it has none
        self.read_at: object = None  # while this stays the same, the relay would repeat its answers
        self.is_done = threading.Event()
        self.result: Result | None = None
        self.failure: BaseException | None = None  # ends the script, unless it gets a result
        self.stays_for: set[str] = set()

    def until_done(self) -> Arrays | None:
        """Returns what the trainer makes of the model of the run that finished first."""
        self.log.relay.patience = FOREVER
        try:
            self.questions.ask_first(self._await_partners)
            print(f"Waiting for {f'run {self.wanted}' if self.wanted else 'a run'}.", flush=True)
            threading.Thread(target=self._follow_news, name="coppice-news", daemon=True).start()
            self._work()
        except (KeyboardInterrupt, Refused) as e:
            if not self.result:
                raise
            print(e, flush=True)
        finally:
            self.log.relay.is_closed = True
            self.is_done.set()
            self.questions.close()
        for run in [waiting.run for waiting in self.waiting] + [agent.run for agent in self.agents]:
            print(f"Run {run.id} is not finished: start this script again when it is to continue.", flush=True)
        if not self.result:
            assert self.failure
            raise self.failure
        print(f"You have the weights of run {self.result.run}.", flush=True)
        return self.result.trainer.finish(self.result.parameters)

    def _work(self) -> None:
        while True:
            if time.monotonic() >= self.next_look:
                self._look()
                if (self.result or self.failure) and not self._stays():
                    return
                self.next_look = time.monotonic() + LOOK_EVERY
            try:
                with contextlib.suppress(queue.Empty):
                    self.tasks.get(timeout=0.25)()
            except RelayError:  # the relay may no longer know the run
                runs = self.runs
                self._read()
                if runs is self.runs:
                    raise

    def _await_partners(self) -> Keys:
        """The set of the first start: that of a run which waits, or else the coalition when it is complete."""
        told = ""
        while True:
            self._read()
            for run, _, _ in self.waiting:
                if run.is_private and run.id not in self.runs.finished and self._has_keepers(run):
                    return run.partners
            if not self.invited and (self.open_runs or len(self.listed) >= LEAST_PARTNERS):
                return self.listed
            missing = ", ".join(self.invited) or "further invitations"
            if missing != told:
                print(f"Waiting until everybody has joined. Still missing: {missing}.", flush=True)
                told = missing
            time.sleep(1)

    def _read(self) -> None:
        self.partner.vouch(self.log.relay)
        try:
            new = self.runs.read_on()
            self.runs.check()
        except WentBackError:
            self._start_over()
            return
        except RelayError as e:
            if e.status == 403:  # the answer to a voucher says what to do
                self.partner.vouch(self.log.relay, again=True)
            raise
        if not self.is_compared:
            self.runs.tell()
            self.sets.note_earlier_departures(new)
            self.is_compared = True
        self.runs.save()
        known = self.sets.compared()  # first: the owner may agree to a newcomer while the list is on its way
        self.listed, self.invited = listed_partners(self.log)
        self.sets.retire(known - self.listed.items())
        for run in new:
            if run.id == self.wanted or (run.id not in self.runs.finished and self._is_named(run)):
                self._consider(run)

    def _start_over(self) -> None:
        print("The operator's log went back, as after a restored backup. Reading it again.", flush=True)
        self.log.relay.is_closed = True
        for agent in self.agents:
            agent.thread.join()  # two keepers must never share a memory
        self.log.relay.is_closed = False
        self.agents, self.waiting, self.tasks, self.failure = [], [], queue.Queue(), None
        self.runs, self.is_compared = LogMemory(self.log, self.partner.directory), False
        self._read()

    def _follow_news(self) -> None:
        while not self.is_done.wait(1):
            try:
                self.news = self.log.relay.ask("GET", f"/v1/news/{self.news.decode() or 'nothing'}", wait=WAIT)
            except RelayError:
                self.news = b""

    def _look(self) -> None:
        now = self.news, self.sets.compared(), len(self.agents), time.time() // 3600  # vouchers need renewal
        if now != self.read_at or not self.news:
            self._read()
        self.read_at = now
        self.waiting = [still for waiting in self.waiting if (still := self._start_if_agreed(waiting))]
        forget(self.partner, self.runs.finished)
        needed = [
            run.partners for run, _, _ in self.waiting
            if self._has_keepers(run) and self.sets.absence(run.partners, run.has_differential_privacy)]
        for agent in self.agents:
            self._note_failure(agent)
            if agent.keeper and (question := agent.keeper.question):
                needed.append(question)
        if not self.invited and len(self.listed) >= LEAST_PARTNERS and not self.sets.knows(self.listed):
            needed.append(self.listed)
        needed = [partners for partners in needed if self.sets.may_ask(partners, self.listed)]
        self.questions.need_keepers([
            run.keepers for run, _, _ in self.waiting
            if self._distrust(run) and not self.sets.absence(run.partners, run.has_differential_privacy)])
        self.questions.need(needed, any(self._needs_limit(waiting) for waiting in self.waiting))

    # ---- The start of a run

    def _is_named(self, run: Run) -> bool:
        if run.is_private:
            return self.partner.name in run.partners
        trusted = run.definition["trustedKeys"]
        return trusted is None or any(agent["agentId"] == self.partner.agent for agent in trusted)

    def _consider(self, run: Run) -> None:
        if not self._is_named(run):
            raise Refused(f"Run {run.id} does not name {self.partner.name}: ask the operator for a run that does.")
        if run.id in self.runs.lost:
            why = Refused(
                f"You stay out of run {run.id}: the log went back, and you know another seal for this name.",
                "RESTORED")
            if self.sets.retired(run.partners):
                why = Refused(self.sets.about_retired(run), "RETIRED")
            keeper = [self.partner.name] if self.partner.name in run.keepers else []
            self._stay_away(run, [] if run.id in self.runs.finished else [self.partner.agent, *keeper], why)
            return
        trainer = self.trainer.fork()
        barred = next(run_faults(run, self.partner, self.open_runs and self.wanted in (None, run.id)), None)
        fault = barred or next(trainer_faults(run, trainer), None)
        if not fault:
            self.waiting.append(Waiting(run, trainer))
            return
        self._stay_away(run, [self.partner.agent], Refused(
            f"You cannot take part in run {run.id}: {fault[0]}.", fault[1]))
        if not barred and can_spare_an_agent(run, self.partner):
            self.waiting.append(Waiting(run, None))

    def _start_if_agreed(self, waiting: Waiting) -> Waiting | None:
        """Returns what still waits."""
        run, trainer, reported = waiting
        is_finished = run.id in self.runs.finished
        if is_finished and run.id != self.wanted:
            return None
        needs_keeper = self.partner.name in run.keepers and not is_finished
        absence = self.sets.absence(run.partners, run.has_differential_privacy)
        distrust = self._distrust(run)
        needed = "yes to its partners" if absence else "yes to its keepers" if distrust else "limit for epsilon"
        absence = absence or distrust or ("UNANSWERED" if self._needs_limit(waiting) else None)
        if run.is_private and not is_finished and absence:
            if absence != reported:
                self.partner.report(self.log, run, [self.partner.agent if trainer else self.partner.name], absence)
                again = " You have said no; each start asks once more." if absence == "DECLINED" else ""
                waits = f"Run {run.id} waits for your {needed}.{again}"
                print(self.sets.about_retired(run) if absence == "RETIRED" else waits, flush=True)
            return Waiting(run, trainer, absence)
        try:
            if trainer and not is_finished:
                self.budget.reserve(run, self.runs.finished)
        except Refused as e:
            self._stay_away(run, [self.partner.agent], e)
            return Waiting(run, None) if can_spare_an_agent(run, self.partner) else None
        try:
            keeper = Keeper(self.log, run, self.partner) if needs_keeper else None
        except Refused as e:
            self._stay_away(run, [self.partner.name], e)
            return None
        if not run.is_private:
            print(f"Run {run.id} is open: everybody can read your updates.", flush=True)
        elif run.has_differential_privacy and trainer:
            print(promise(run), flush=True)
        self.agents.append(Agent(self.log, run, self.partner, keeper, trainer, self.tasks))
        self.agents[-1].start(self._ended)
        return None

    def _distrust(self, run: Run) -> str | None:
        return self.sets.distrust(run.keepers) if run.is_private and self.partner.name not in run.keepers else None

    def _needs_limit(self, waiting: Waiting) -> bool:
        return bool(waiting.run.has_differential_privacy and waiting.trainer and not self.budget.limit())

    def _stay_away(self, run: Run, who: list[str], why: Refused) -> None:
        self.partner.report(self.log, run, who, why.reason)
        print(why, flush=True)
        if run.id == self.wanted:
            self.failure = why

    # ---- The end

    def _ended(self, agent: Agent, why: BaseException | None) -> None:
        run, fold, finished = agent.run, agent.follower.fold, agent.follower.finished
        self.agents.remove(agent)
        self.next_look = 0
        self._note_failure(agent)
        if why:
            who = [] if finished else [self.partner.name if agent.keeper else self.partner.agent]
            self._stay_away(run, who, why if isinstance(why, Refused) else Refused(
                f"Run {run.id} cannot be followed ({why!r}): tell the operator."))
            return
        assert fold and finished
        print(f"Run {run.id} is finished.", flush=True)
        is_first = not self.result or (finished["finishedAt"], run.id) < self.result[:2]  # the same for all partners
        if agent.work and is_first and self.wanted in (None, run.id):
            self.result = Result(finished["finishedAt"], run.id, agent.work.trainer, fold.snapshot().active())
            if distorting_weights(run.definition):
                print(
                    f"The model of run {run.id} favours rare classes. For true probabilities, use"
                    f" coppice.open({str(self.partner.directory)!r}, {run.id!r}).probabilities(logits).", flush=True)

    def _note_failure(self, agent: Agent) -> None:
        if self.wanted in (None, agent.run.id):
            self.failure = self.failure or agent.failure

    def _stays(self) -> bool:
        """Whether returning now would strand a run."""
        needing = {agent.run.id for agent in self.agents if self._needs(agent)}
        for run in sorted(needing - self.stays_for - self.runs.finished):
            leave = f"return now, with the weights of run {self.result.run}" if self.result else "leave now"
            print(f"Run {run} still needs you, so this script stays. Press Ctrl-C to {leave}.", flush=True)
        self.stays_for = needing
        return bool(needing)

    def _needs(self, agent: Agent) -> bool:
        run = agent.run
        if run.id in self.runs.finished:
            return bool(agent.work)  # its model is on the way
        if self.runs.is_halted(run) or not self._has_keepers(run) or (agent.keeper and agent.keeper.question):
            return False
        return bool(agent.work) or (can_spare_an_agent(run, self.partner) and run.id in self.runs.begun)

    def _has_keepers(self, run: Run) -> bool:
        """A private run can never continue once the operator has withdrawn one of its keepers."""
        return run.keepers.items() <= self.listed.items()


def can_spare_an_agent(run: Run, partner: Partner) -> bool:
    """Whether a keeper is of use without its agent."""
    definition = run.definition
    return bool(
        partner.name in run.keepers and definition["privacy"]["quorum"] < len(run.partners)
        and definition["participation"]["quorum"] < len(definition["trustedKeys"]))
