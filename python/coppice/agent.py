"""Takes part in a run: trains in the rounds that ask for it, and unblinds their sums."""

import queue
import threading
import time
from collections.abc import Callable
from functools import partial

from coppice.evaluation import evaluate
from coppice.keeper import Keeper, keys_digest
from coppice.model import Snapshot
from coppice.partner import Partner, is_signed, public_bytes
from coppice.records import Record
from coppice.refused import Refused
from coppice.relay import WAIT, Log
from coppice.run import SLACK_MILLIS, Follower, Run
from coppice.sets import Sets
from coppice.trainer import Trainer
from coppice.update import submissions
from coppice.work import Asked, LocalWork

Tasks = queue.Queue[Callable[[], None]]


class Agent:
    """Its own thread reads the log and unblinds sums. What needs the device becomes a task for the script's thread."""

    def __init__(
            self, log: Log, run: Run, partner: Partner, keeper: Keeper | None, trainer: Trainer | None, tasks: Tasks,
    ) -> None:
        """Without a trainer, only the keeper takes part."""
        self.log = log
        self.run = run
        self.partner = partner
        self.work = LocalWork(log, run, partner, trainer) if trainer else None
        self.keeper = keeper
        self.keepers: dict[str, Record] = {}
        self.follower = Follower(log, run, self)
        self.tasks = tasks
        self.failure: BaseException | None = None  # of the script's network or data
        self.opened: Record | None = None
        self.named: tuple[Record, bytes] | None = None  # waits for this partner's keeper
        self.last_closed = b""
        self.asked = -1  # the last round that was answered, or will be
        self.has_joined = False
        self.last_round = run.last_round
        self.is_unevaluated = False  # the newest round, which an early end can make the last one
        self.seal = b""

    def start(self, ended: "Callable[[Agent, BaseException | None], None]") -> None:
        """The last task tells that the run is over for this partner, and what went wrong."""
        self.thread = threading.Thread(target=self._follow, args=[ended], name=f"coppice-{self.run.id}", daemon=True)
        self.thread.start()

    def _compute(self, task: Asked | Snapshot) -> None:
        """If this fails, the keeper stays: the others may be enough to continue."""
        if not self.work:
            return
        try:
            if isinstance(task, Snapshot):
                evaluate(self.log, self.run, task, self.partner.agent, self.work.trainer)
            elif not self.seal:
                self.work.answer(task)
        except (Refused, Exception) as e:
            self.work, self.failure = None, e
            print(f"You no longer train in run {self.run.id}. {e}", flush=True)
            reason = e.reason if isinstance(e, Refused) else "DATA"
            self.partner.report(self.log, self.run, [self.partner.agent], reason)

    # ---- Follows the log

    def _follow(self, ended: "Callable[[Agent, BaseException | None], None]") -> None:
        try:
            while not (self.follower.has_read_history() and self._is_over()):
                self.follower.poll(1 if self.keeper and self.keeper.question else WAIT)
                if self.follower.has_read_history():
                    self._act()
            if self.is_unevaluated and self.follower.fold:
                self.tasks.put(partial(self._compute, self.follower.fold.snapshot()))
            self.tasks.put(partial(ended, self, None))
        except BaseException as e:
            self.tasks.put(partial(ended, self, e))

    def _act(self) -> None:
        fold = self.follower.fold
        assert fold
        if self.seal or self.log.relay.is_closed:
            return
        if not self.has_joined:
            self._join()
        if self.keeper and self.named and self.opened and fold.round == self.named[0]["round"]:
            if not self.keeper.answer(*self.named, self.opened, fold.snapshot()):
                return
            self.asked = max(self.asked, fold.round)  # it takes no more updates
            self.named = None
        if self._is_asked():
            assert self.opened
            if self.run.is_private and not self.keeper:
                self._check_reliance()
            self.asked = self.opened["round"]
            self.tasks.put(partial(self._compute, Asked(
                self.opened, fold.snapshot(), self._basis(), dict(self.keepers), self.follower.bytes_read)))

    def _check_reliance(self) -> None:
        """No keeper of this partner would halt the run."""
        sets = Sets(self.partner.directory)
        if sets.retired(self.run.partners):
            raise Refused(sets.about_retired(self.run), "RETIRED")
        if reason := sets.distrust(self.run.keepers):
            raise Refused(f"You no longer rely on the keepers of run {self.run.id}.", reason)

    def _is_over(self) -> bool:
        """Whether the model has the last round, and the mask that was decided after it, if any."""
        fold, last = self.follower.fold, self.last_round
        assert fold
        return bool(self.seal) and fold.round > last and not (
            self.run.decides_mask_after(last) and fold.masks[fold.mask_version]["effectiveRound"] <= last)

    def _is_asked(self) -> bool:
        fold, opened = self.follower.fold, self.opened
        return bool(
            fold and opened and not self.named and self.partner.agent in opened["participants"]
            and opened["round"] > self.asked
            and (opened["round"], opened["maskVersion"]) == (fold.round, fold.mask_version))

    def _join(self) -> None:
        if self.opened:  # after a restart, the open round may have this agent's update already
            own = {self.partner.agent: public_bytes(self.partner.key)}
            found = submissions(self.log, self.run, self.opened["openedAt"] - SLACK_MILLIS, own)
            self.asked = max([self.asked, *(update["round"] for update in found.values())])
        joining, present = [], []
        if work := self.work:
            present.append(self.partner.agent)
            joining.append({
                "agentId": self.partner.agent,
                "sampleCount": 1 if self.run.is_private else work.trainer.samples or 1,
                "maxWeight": work.weight,
                "publicKey": public_bytes(self.partner.key),
            })
        if self.keeper and not self.keeper.absence:
            present.append(self.partner.name)
            if self.partner.name not in self.keepers:
                joining.append(self.keeper.joined())
        if joining:
            self.log.write([
                (self.run.place("agents"), f"{self.run.id}/{record['agentId']}",
                 {"runId": self.run.id, "joinedAt": int(time.time() * 1000), **record})
                for record in joining])
        self.partner.report(self.log, self.run, present)
        self.has_joined = True
        if present:
            role = "" if work else ", but only as a keeper"
            print(f"{self.partner.name} takes part in run {self.run.id}{role}.", flush=True)

    def _basis(self) -> Record:
        """What an update was trained from."""
        fold = self.follower.fold
        assert fold
        return {
            "definition": self.run.digest,
            "closed": self.last_closed,
            "mask": fold.snapshot().mask_digest,
            "deltas": fold.deltas,
            "firstRound": fold.first_round,
            "firstModel": fold.first_model,
        }

    def happened(self, kind: str, event: Record, digest: bytes) -> None:
        own = event.get("agentId") == self.partner.agent
        if kind == "AgentAccepted" and own and event["publicKey"] != public_bytes(self.partner.key):
            raise Refused(
                f"Run {self.run.id} knows agent {self.partner.agent} by another key, so it can only continue with that"
                " one.", "KEYS")
        if kind == "KeeperAccepted":
            self._accept_keeper(event["keeper"], event["keys"])
        elif kind == "RoundOpened":
            self.opened = event
        elif kind == "ContributorsNamed":
            self.named = event, digest
            self._notice_silence(event)
        elif kind == "RoundClosed":
            if self.keeper:
                self.keeper.check_closed(event["round"])
            elif not self.run.is_private:
                self._notice_silence(event)
            self.opened = self.named = None
            self.last_closed = digest
        elif kind == "UpdateRejected" and own:
            print(f"Round {event['round']}: the update was rejected. {event['detail']}", flush=True)
        elif kind == "AgentExcluded" and own:
            again = "again takes" if event["readmitted"] else "no longer takes"
            print(f"The operator {again} updates of {self.partner.name}. {event['reason']}", flush=True)
        elif kind == "RunStopped" and event.get("finishes"):
            self.opened = self.named = None
            print(f"Run {self.run.id} finishes early. {event['reason']}", flush=True)
        elif kind == "RunFinished":
            self.last_round = event["rounds"] - 1
            self.seal = digest

    def _notice_silence(self, event: Record) -> None:
        """An agent that was silent is not asked again until it joins again."""
        contributors = [contributor["agentId"] for contributor in event["contributors"]]
        if self.opened and self.partner.agent in self.opened["participants"]:
            self.has_joined &= self.partner.agent in contributors

    def _accept_keeper(self, keeper: str, keys: Record) -> None:
        if not is_signed(keys_digest(self.run, keeper, keys), keys["signature"], self.run.partners[keeper]):
            raise Refused(f"The keys of keeper {keeper} are not signed by its partner for run {self.run.id}.")
        if self.keeper and keeper == self.partner.name:
            self.keeper.check_published(keys)
        self.keepers[keeper] = keys

    def folded(self, number: int) -> None:
        is_federated = self.run.definition["evaluation"]["mode"] == "FEDERATED"
        if is_federated and self.follower.has_read_history() and self.follower.fold:
            self.is_unevaluated = not self.run.is_evaluated(number)
            if not self.is_unevaluated:
                self.tasks.put(partial(self._compute, self.follower.fold.snapshot()))
