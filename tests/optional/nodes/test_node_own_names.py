"""A node of version 0.4.0 keeps its own ``save``, ``load`` and ``traffic``."""

import pytest
from support.rounds.own_nodes import Note

from p2p_labeldp import Node, run_nodes


class Storage:
    traffic = 7

    def save(self, name, value):
        return name, value

    @property
    def load(self):
        return self.percent / 100

    @load.setter
    def load(self, share):
        self.percent = 100 * share


@pytest.mark.parametrize("bases", [(Node, Storage), (Storage, Node)])
def test_the_names_of_a_mixin_come_first(bases):
    class Own(*bases):
        messages = Note

        def on_start(self, now):
            self.load = 0.5
            self.traffic += 1
            self.result = self.save("a", 1), self.percent, self.traffic

    class Derived(Own):
        pass

    assert run_nodes(Own, [0]) == run_nodes(Derived, [0]) == {0: (("a", 1), 50, 8)}


def test_super_reaches_the_mixin():
    class Own(Node, Storage):
        messages = Note

        def save(self, value):
            return super().save("b", value)

        def on_start(self, now):
            self.result = self.save(2)

    assert run_nodes(Own, [0]) == {0: ("b", 2)}


def test_an_attribute_can_be_created_on_demand_and_the_other_methods_stay():
    class Own(Node):
        messages = Note

        def on_start(self, now):
            self.traffic = getattr(self, "traffic", 0) + 1
            super().save(self.traffic)
            self.result = self.load()

    assert run_nodes(Own, [0]) == {0: 1}
