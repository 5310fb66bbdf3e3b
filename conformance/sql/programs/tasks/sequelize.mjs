import { program, url } from './installed.mjs';

const { Sequelize, DataTypes, Op } = program('sequelize');
const db = new Sequelize(url, { logging: false, define: { timestamps: false } });
const User = db.define('user', {
  name: { type: DataTypes.STRING, unique: true },
  facts: DataTypes.JSONB,
  tags: DataTypes.ARRAY(DataTypes.TEXT),
});
const Post = db.define(
  'post',
  { title: { type: DataTypes.TEXT, defaultValue: 'none' } },
  { indexes: [{ fields: ['title'] }] },
);
User.hasMany(Post);
await db.sync();
await db.transaction((transaction) =>
  User.create({ name: 'Ann', posts: [{}] }, { include: Post, transaction }),
);
await User.upsert({ name: 'Ann', facts: { age: 40 }, tags: ['a'] });
await db.sync({ alter: true });
console.log(
  JSON.stringify(
    await User.findAndCountAll({
      where: { 'facts.age': { [Op.gt]: 30 }, tags: { [Op.contains]: ['a'] } },
      include: Post,
      limit: 5,
    }),
  ),
);
console.log((await db.getQueryInterface().describeTable('posts')).title);
await db.drop();
await db.close();
