// How members push each other away: near ones one by one, far ones by the cell. With many members this is most of the work
// of the picture, so the inner loops see plain numbers only.

/** Members in a cell. With 1,000 members there are about as many near pairs as pairs of a member and a far cell. */
const CROWD = 10;
const SMALLEST = 34;

/** Members that are nearer than the root of this do not push harder. */
const NEAR = 60;

/** Adds to the speed of each member. */
export function push(members, strength) {
  const cells = findCells(members);
  const order = cells.flatMap((cell) => cell.members);
  const bodies = {
    x: Float64Array.from(order, (member) => member.x), y: Float64Array.from(order, (member) => member.y),
    right: new Float64Array(order.length), down: new Float64Array(order.length),
  };
  for (let at = 0; at < cells.length; at += 1) {
    part(bodies, cells[at], cells[at]);
    for (let next = at + 1; next < cells.length; next += 1) pushBoth(bodies, cells[at], cells[next]);
  }
  order.forEach((member, at) => {
    member.vx += bodies.right[at] * strength;
    member.vy += bodies.down[at] * strength;
  });
}

/** The members by their places; a cell also knows its middle, and where its members stand in the order of all. */
function findCells(members) {
  const [size, found] = [cellSize(members), new Map()];
  for (const member of members) {
    const [column, row] = [Math.floor(member.x / size), Math.floor(member.y / size)];
    const key = column * 4099 + row;
    if (!found.has(key)) found.set(key, { column, row, members: [] });
    found.get(key).members.push(member);
  }
  const cells = [...found.values()];
  let first = 0;
  for (const cell of cells) {
    const mean = (name) => cell.members.reduce((sum, member) => sum + member[name], 0) / cell.members.length;
    Object.assign(cell, { x: mean("x"), y: mean("y"), first, end: first + cell.members.length });
    first = cell.end;
  }
  return cells;
}

function cellSize(members) {
  let [left, top, right, bottom] = [0, 0, 0, 0];
  for (const { x, y } of members) {
    [left, right] = [Math.min(left, x), Math.max(right, x)];
    [top, bottom] = [Math.min(top, y), Math.max(bottom, y)];
  }
  return Math.max(SMALLEST, Math.sqrt(((right - left) * (bottom - top) * CROWD) / members.length));
}

function pushBoth(bodies, cell, other) {
  if (Math.abs(other.column - cell.column) < 2 && Math.abs(other.row - cell.row) < 2) return part(bodies, cell, other);
  leave(bodies, cell, other);
  return leave(bodies, other, cell);
}

/** Each member of a cell and each of the other one push each other. */
function part({ x, y, right, down }, cell, other) {
  for (let one = cell.first; one < cell.end; one += 1) {
    for (let next = cell === other ? one + 1 : other.first; next < other.end; next += 1) {
      const dx = x[one] - x[next] || 0.1;
      const dy = y[one] - y[next] || 0.1;
      const force = 1 / Math.max(dx * dx + dy * dy, NEAR);
      right[one] += dx * force;
      down[one] += dy * force;
      right[next] -= dx * force;
      down[next] -= dy * force;
    }
  }
}

/** The members of a cell are pushed by a far cell as a whole. */
function leave({ x, y, right, down }, cell, far) {
  const weight = far.end - far.first;
  for (let one = cell.first; one < cell.end; one += 1) {
    const dx = x[one] - far.x;
    const dy = y[one] - far.y;
    const force = weight / (dx * dx + dy * dy);
    right[one] += dx * force;
    down[one] += dy * force;
  }
}
