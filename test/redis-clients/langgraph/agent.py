"""A LangGraph agent that works step by step, and then waits for a person's approval.

Each line of the input is a command. Each line of the output is an event, a thread and a JSON value.

  run THREAD URL    approves the thread or starts it, and works beside further commands. It prints
                    `saved` for each checkpoint that the store has acknowledged, `failed` for each
                    error after which it resumes the thread, and `paused` with its steps at the end.
  pause             makes all threads ask for approval after their current step.
  read THREAD URL   prints `history` with all the thread's checkpoints, newest first. It does not
                    call setup(), so it needs the indexes that the store has.
"""

import json
import operator
import sys
import threading
import time
from typing import Annotated, TypedDict

from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph
from langgraph.types import Command, interrupt
from redis import RedisError
from redisvl.exceptions import RedisVLError

RETRY_SECONDS = 0.1

pausing = threading.Event()
printing = threading.Lock()


class State(TypedDict):
    steps: Annotated[list, operator.add]


builder = StateGraph(State)
builder.add_node("work", lambda state: {"steps": [f"step {len(state['steps'])} ✓"]})
builder.add_node("ask", lambda state: {"steps": [interrupt("Go on?")]})
builder.add_edge(START, "work").add_edge("ask", "work")
builder.add_conditional_edges("work", lambda state: "ask" if pausing.is_set() else "work")


def report(event, thread, value):
    with printing:
        print(event, thread, json.dumps(value), flush=True)


class ReportingSaver(RedisSaver):
    def put(self, config, checkpoint, metadata, new_versions):
        saved = super().put(config, checkpoint, metadata, new_versions)
        steps = checkpoint["channel_values"].get("steps", [])
        value = {"id": checkpoint["id"], "step": metadata["step"], "steps": steps}
        report("saved", config["configurable"]["thread_id"], value)
        return saved


def run(thread, url):
    config = {"configurable": {"thread_id": thread}}
    with ReportingSaver.from_conn_string(url) as saver:
        saver.setup()
        graph = builder.compile(checkpointer=saver)
        request = Command(resume="yes") if graph.get_state(config).interrupts else {"steps": []}
        while True:
            try:
                state = graph.invoke(request, config, durability="sync")
                return report("paused", thread, state["steps"])
            except (RedisError, RedisVLError) as error:
                report("failed", thread, repr(error))
                request = None  # LangGraph then goes on from the latest checkpoint.
                time.sleep(RETRY_SECONDS)


def read(thread, url):
    with RedisSaver.from_conn_string(url) as saver:
        graph = builder.compile(checkpointer=saver)
        history = [
            {
                "id": state.config["configurable"]["checkpoint_id"],
                "step": state.metadata["step"],
                "steps": state.values.get("steps", []),
                "parent": state.parent_config,
                "next": state.next,
                "results": [task.result for task in state.tasks],
                "questions": [question.value for question in state.interrupts],
            }
            for state in graph.get_state_history({"configurable": {"thread_id": thread}})
        ]
    report("history", thread, history)


for line in sys.stdin:
    command, *arguments = line.split()
    if command == "run":
        pausing.clear()
        threading.Thread(target=run, args=arguments, daemon=True).start()
    elif command == "pause":
        pausing.set()
    else:
        read(*arguments)
